// Which changes may be told, and of which keys are they?
//
// Pure deciding. A change is told once a majority of the arc's replicas has seen it: then whatever
// majority is asked for the key, now or after a replica's death, shows it. An acknowledged write is
// there at once, any other that is to last will be.
#pragma once

#include "kv/feed/feed_messages.hpp"

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace ouro::kv {

/// The dots that are in at least `count` of the sets; count >= 1.
DotSet in_at_least(std::span<const DotSet> sets, std::size_t count);

struct Agreed {
  DotSet told;                    ///< Changes that are told by telling of `keys`.
  std::vector<std::string> keys;  ///< Data keys, ascending.
  DotSet lost;                    ///< Changes of keys that nobody here can name any more.
};

/// What the replicas that answered say of one arc together. `majority` of all that it has.
Agreed agree(std::span<const ArcNews> answers, std::size_t majority);

}  // namespace ouro::kv
