// What of an object does a client see?
//
// Replicas keep and compare all live values; whether one is shown is decided when it is read, by
// the same pure rule everywhere. So replicas never differ because they decided at other moments,
// and the loser of two concurrent writes cannot take the winner with it: see
// docs/decisions/0011-last-writer-wins.md.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/model/object.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

namespace ouro::kv {

/// The order of writes that did not know of each other: by (stamp, dot). Total, and the same on
/// every replica.
bool later(const Sibling& a, const Sibling& b);

/// The entries that neither reads nor scans show, because another attempt or copy of their write
/// stands for them or was replaced. `now` is as for replaced_attempts().
DotSet redundant_entries(const std::vector<Sibling>& live,
                         std::uint64_t now = std::numeric_limits<std::uint64_t>::max());

/// The live values to be shown at `now` (microseconds since 1970), the latest first: none whose
/// time is over; of a write that a retry carried out twice the first, and neither if one of them
/// was replaced; in a bucket whose last writer wins the latest or, if its time is over, none. The
/// pointers point into `live`.
std::vector<const Sibling*> shown(const std::vector<Sibling>& live, cluster::Conflicts conflicts,
                                  std::uint64_t now);

/// Drops the values that are not to be shown any more because of the time, and says how many. Where
/// the last writer wins those that lost against an expired value go with it: they must not come
/// back. Their dots stay seen, so no frame can bring them back. Remains (kv/model/retries.hpp)
/// stay.
std::size_t drop_expired(Object& object, cluster::Conflicts conflicts, std::uint64_t now);

/// Would a client take one for the other?
bool same_content(const Sibling& a, const Sibling& b);

}  // namespace ouro::kv
