#include "base/feature.hpp"

#include <string>

namespace ouro {

Error feature_error(Feature feature, std::string_view action) {
  const std::string needed = std::to_string(level_of(feature));
  return {ErrorCode::unsupported,
          std::string(action) + " needs feature level " + needed +
              ": once all nodes run this release, raise it (ouro cluster feature-level " + needed +
              ")"};
}

Status require(std::uint32_t level, Feature feature, std::string_view action) {
  if (supports(level, feature)) return {};
  return feature_error(feature, action);
}

}  // namespace ouro
