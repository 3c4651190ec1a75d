// On which event loop of a node is an arc at home?
#pragma once

#include "kv/model/storage_key.hpp"

#include <cstddef>

namespace ouro::kv {

/// A value, the same on all loops of a process. When the arcs are doubled the halves of an arc stay
/// where it was, so nothing changes hands between loops while the process runs; the next run deals
/// the arcs out anew.
struct HomeMap {
  std::size_t loops = 1;
  unsigned bits = 0;  ///< The ring had 2^bits arcs when the process began to serve.

  std::size_t loop_of(ArcId arc) const {
    const ring::Arc root =
        arc.bits >= bits ? arc.arc >> (arc.bits - bits) : arc.arc << (bits - arc.bits);
    return root % loops;
  }
};

}  // namespace ouro::kv
