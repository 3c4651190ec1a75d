#include "cluster/state/quorum_needs.hpp"

#include <algorithm>

namespace ouro::cluster {

std::size_t votes(unsigned wanted, std::size_t list) {
  return wanted == 0 ? list / 2 + 1 : std::min<std::size_t>(wanted, list);
}

std::size_t QuorumChange::reads(const Quorums& quorums, Of of, std::size_t list) {
  return of == Of::holders ? votes(quorums.r, list) : std::min<std::size_t>(quorums.pr, list);
}

std::size_t QuorumChange::writes(const Quorums& quorums, Of of, std::size_t list) {
  return of == Of::holders ? votes(quorums.w, list) : std::min<std::size_t>(quorums.pw, list);
}

bool QuorumChange::may_miss(const ListSizes& lists) const {
  const auto misses = [&](Of of) {
    const std::size_t asked = reads(after_, of, lists.after);
    if (asked + writes(after_, of, lists.after) <= lists.after) return false;
    // Not what W is now: it may have been raised, and what was written before is on no more nodes
    // for that. All that reads were promised to find is on as many as they need to find it.
    const std::size_t found = reads(before_, of, lists.before);
    const bool promised = found + writes(before_, of, lists.before) > lists.before;
    const std::size_t have = promised ? lists.before + 1 - found : 0;
    const std::size_t gone = lists.before + lists.arrivals - lists.after;
    const std::size_t stay = (have > gone ? have - gone : 0) + lists.arrivals;
    return asked + stay <= lists.after;
  };
  return misses(Of::holders) || misses(Of::primaries);
}

bool QuorumChange::may_lag(std::size_t list) const {
  const auto lags = [&](Of of) {
    const std::size_t have = writes(after_, of, list);
    return reads(after_, of, list) + have > list && reads(before_, of, list) + have <= list;
  };
  return lags(Of::holders) || lags(Of::primaries);
}

std::size_t least_writes(const State& state, unsigned family, std::size_t list) {
  std::size_t least = list;
  if (state.defaults.family() == family) least = std::min(least, votes(state.defaults.w, list));
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && bucket.properties.family() == family)
      least = std::min(least, votes(bucket.properties.w, list));
  return least;
}

std::size_t least_reads(const State& state, unsigned family, std::size_t list) {
  std::size_t least = votes(state.defaults.family() == family ? state.defaults.r : 0, list);
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && bucket.properties.family() == family)
      least = std::min(least, votes(bucket.properties.r, list));
  return least;
}

std::size_t owners_to_meet(const State& state, unsigned family, std::size_t list) {
  return std::max(list / 2 + 1, list + 1 - least_writes(state, family, list));
}

QuorumNeeds::QuorumNeeds(const State& state, unsigned n) {
  if (state.defaults.n == n) buckets_.push_back(&state.defaults);
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && bucket.properties.n == n) buckets_.push_back(&bucket.properties);
}

int QuorumNeeds::most(std::size_t list, unsigned BucketProperties::*wanted) const {
  std::size_t most = 0;
  for (const BucketProperties* bucket : buckets_)
    // What a bucket asks for by number is not less where there are fewer nodes.
    most = std::max<std::size_t>(most, bucket->*wanted != 0 ? bucket->*wanted : votes(0, list));
  return static_cast<int>(most);
}

}  // namespace ouro::cluster
