// On which event loop of a node is an arc at home?
#pragma once

#include "kv/model/storage_key.hpp"

#include <cstddef>

namespace ouro::kv {

/// A value, the same on all loops of a process. When the arcs are doubled the halves of an arc stay
/// where it was, so nothing changes hands between loops while the process runs; the next run deals
/// the arcs out anew.
///
/// Each loop gets a contiguous range. The ring spaces a node's arcs evenly, so every range has its
/// share of them, whereas `arc % loops` would give them all to one loop if there are as many loops
/// as nodes.
struct HomeMap {
  std::size_t loops = 1;
  unsigned bits = 0;  ///< The ring had 2^bits arcs when the process began to serve.

  std::size_t loop_of(ArcId arc) const {
    const ring::Arc root =
        arc.bits >= bits ? arc.arc >> (arc.bits - bits) : arc.arc << (bits - arc.bits);
    return (std::size_t{root} * loops) >> bits;
  }
};

}  // namespace ouro::kv
