#include "kv/feed/arc_activity.hpp"

#include "base/hash.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>

namespace ouro::kv {

Result<std::vector<ClockHash>> read_clock_hashes(engine::Db& db) {
  const std::string clocks = clock_prefix();
  std::vector<ClockHash> hashes;
  const auto rows = db.scan(clocks_table, {clocks, prefix_end(clocks)});
  // Every write leaves an old version of its clock, through which next() would step.
  for (rows->seek_to_first(); rows->valid(); rows->seek(std::string(rows->key()) + '\0')) {
    const Result<ArcId> arc = parse_clock_key(rows->key());
    if (!arc) return arc.error();
    hashes.push_back({*arc, hash64(rows->value())});
  }
  if (const Status status = rows->status(); !status) return status.error();
  return hashes;
}

std::size_t ArcActivity::show(std::span<const ClockHash> clocks) {
  const std::uint64_t number = last_ + 1;
  std::size_t changed = 0;
  for (const ClockHash& clock : clocks) {
    Noted& noted = clocks_[clock.arc];
    if (noted.number != 0 && noted.hash == clock.hash) continue;
    noted = {clock.hash, number};
    last_ = number;
    ++changed;
  }
  return changed;
}

void ArcActivity::note_written(std::span<const BucketTag> tags) {
  if (!tags.empty()) last_written_ = ++last_;
  for (const BucketTag tag : tags) written_[tag] = last_;
}

std::vector<BucketTag> ArcActivity::written_since(std::uint64_t number) const {
  std::vector<BucketTag> tags;
  for (const auto& [tag, latest] : written_)
    if (latest > number) tags.push_back(tag);
  return tags;
}

// While the arcs are doubled there are clocks of whole arcs and of their halves.
std::set<ring::Arc> ArcActivity::since(std::uint64_t number, std::uint32_t arc_count) const {
  std::set<ring::Arc> arcs;
  for (const auto& [id, noted] : clocks_) {
    if (noted.number <= number) continue;
    const std::uint32_t parts = std::max(1u, arc_count / id.arc_count());
    const std::uint32_t joined = std::max(1u, id.arc_count() / arc_count);
    for (ring::Arc part = 0; part < parts; ++part) arcs.insert(id.arc / joined * parts + part);
  }
  return arcs;
}

}  // namespace ouro::kv
