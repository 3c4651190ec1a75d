// Subtraction of dot sets for loops and cursors, which must advance.
#pragma once

#include "kv/model/dot_set.hpp"

#include <limits>

namespace ouro::kv {

/// As DotSet::difference(), which keeps all dots of a removed node unless `holes` has a timed boot
/// of it; a node's first boot is never timed.
inline DotSet exact_difference(const DotSet& dots, const DotSet& holes) {
  DotSet ends;  // the last dot of each removed node, which counts as a timed boot
  for (const Interval& interval : dots.intervals())
    if (const Dot end{interval.actor, interval.last};
        end.actor.boot == std::numeric_limits<Boot>::max() && !holes.contains(end))
      ends.add(end);
  if (ends.empty()) return dots.difference(holes);
  DotSet widened = holes;
  widened.add(ends);
  DotSet rest = dots.difference(widened);
  rest.add(ends);
  return rest;
}

}  // namespace ouro::kv
