#include "strong/host/log_retention.hpp"

#include <algorithm>

namespace ouro::strong {

raft::Index lowest_reachable_match(std::span<const raft::Index> matches, raft::Index first_stored,
                                   raft::Index commit) {
  raft::Index lowest = commit;
  for (const raft::Index match : matches)
    if (match + 1 >= first_stored) lowest = std::min(lowest, match);
  return lowest;
}

std::uint64_t LogRetention::limit() const { return std::max(bytes_min_, advice_.bytes_max); }

void LogRetention::add(raft::Index end, std::uint64_t bytes) {
  constexpr std::uint64_t segments_per_limit = 64;
  if (bytes == 0) return;
  if (segments_.empty() || segments_.back().bytes >= limit() / segments_per_limit)
    segments_.emplace_back();
  segments_.back().end = end;
  segments_.back().bytes += bytes;
  bytes_ += bytes;
}

void LogRetention::trimmed(raft::Index first) {
  for (; !segments_.empty() && segments_.front().end <= first; segments_.pop_front())
    bytes_ -= segments_.front().bytes;
}

raft::Index LogRetention::keep_from() const {
  raft::Index from = advice_.from;
  std::uint64_t kept = bytes_;
  for (auto segment = segments_.begin(); kept > limit(); ++segment) {
    kept -= segment->bytes;
    from = std::max(from, segment->end);
  }
  return from;
}

}  // namespace ouro::strong
