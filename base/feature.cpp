#include "base/feature.hpp"

#include <string>

namespace ouro {

Status require(std::uint32_t level, Feature feature, std::string_view action) {
  if (supports(level, feature)) return {};
  const std::string needed = std::to_string(level_of(feature));
  return Error{ErrorCode::unsupported,
               std::string(action) + " needs feature level " + needed +
                   ": once all nodes run this release, raise it (ouro cluster feature-level " +
                   needed + ")"};
}

}  // namespace ouro
