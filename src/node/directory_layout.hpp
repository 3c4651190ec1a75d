// The names of everything that a node creates in its data directory.
#pragma once

#include <array>

namespace ouro::node {

/// `meta` is last, because it has the node's identity and must be the last to be moved away.
inline constexpr std::array database_names{"data", "strong", "meta"};

inline constexpr std::array other_entry_names{"audit",      "jwks",     "rejoin",
                                              "rejoin.tmp", "rejoined", "removed"};

}  // namespace ouro::node
