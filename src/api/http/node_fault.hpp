// A fault that a node finds in its own state.
#pragma once

#include <string>

namespace ouro::api {

/// Reported in the node's vitals while it lasts, and from there by `ouro doctor`, the dashboard and
/// the metric ouro_node_fault. Faults of several nodes with equal texts become one piece of advice.
struct NodeFault {
  std::string code;             ///< Stable; becomes the code of the advice.
  std::string text;             ///< A clause that follows the node's name.
  std::string fix;              ///< A command that repairs the fault or shows more.
  bool blocks_serving = false;  ///< /readyz fails.
  bool transient = false;       ///< Expected, and ends by itself.
  bool advisory = false;        ///< Needs an operator, but the cluster still counts as healthy.
  std::string about{};          ///< The name of the other node in which it was found, if any.

  bool operator==(const NodeFault&) const = default;
};

}  // namespace ouro::api
