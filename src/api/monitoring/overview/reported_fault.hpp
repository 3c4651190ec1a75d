// Marks a fault that a node has found in another node.
#pragma once

#include <string_view>

namespace ouro::api {

/// Begins the text of such a NodeFault. The rest is a sentence about the other node, which is shown
/// without the reporter's name.
inline constexpr std::string_view about_another_node = "reports that ";

}  // namespace ouro::api
