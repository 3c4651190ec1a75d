// A fault that a node finds in its own state.
#pragma once

#include <string>

namespace ouro::api {

/// Reported in the node's vitals, and from there by `ouro doctor` and the dashboard.
struct NodeFault {
  std::string code;             ///< Stable; becomes the code of the advice.
  std::string text;             ///< A clause that follows the node's name.
  std::string fix;              ///< A command that repairs the fault or shows more.
  bool blocks_serving = false;  ///< /readyz fails.
  bool transient = false;       ///< Expected, and ends by itself.

  bool operator==(const NodeFault&) const = default;
};

}  // namespace ouro::api
