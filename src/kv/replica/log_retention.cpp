#include "kv/replica/log_retention.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

DotSet LogRetention::free(ArcId arc, const DotSet& dots, const cluster::View& view, Instant now) {
  if (!view.watches(arc.n)) {
    memories_.erase(arc);
    return dots;
  }
  const auto [at, first] = memories_.try_emplace(arc);
  Memory& memory = at->second;
  if (first || now - memory.begun >= kept_) {
    memory.old = std::move(memory.newer);
    memory.newer = dots;
    memory.begun = now;
  }
  return dots.intersection(memory.old);
}

}  // namespace ouro::kv
