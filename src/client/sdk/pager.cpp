#include <ouro/sdk/pager.hpp>

#include "client/sdk/target.hpp"

namespace ouro::sdk {

std::string Pager::target(std::string first) const {
  add_parameter(first, "cursor", cursor_);
  return first;
}

}  // namespace ouro::sdk
