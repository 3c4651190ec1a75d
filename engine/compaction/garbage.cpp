#include "engine/compaction/garbage.hpp"
#include "engine/value/entry_size.hpp"

#include <algorithm>

namespace ouro::engine {
namespace {

constexpr std::uint64_t samples_per_file = 16;
/// A random read costs about as much as reading this many bytes in sequence.
constexpr std::uint64_t seek_cost_bytes = std::uint64_t{32} << 10;

}  // namespace

bool is_shadowed(const Version& version, const TableReader& file, const Entry& entry,
                 Sequence oldest) {
  const PointRead read(entry.key, oldest, ReadMode::blocking);
  Candidates candidates;
  version.find_candidates(file.meta().table, read, candidates);
  for (std::size_t i = 0; i < candidates.count() && &candidates[i] != &file; ++i) {
    Found found;
    if (!candidates[i].get(read, found)) return false;
    if (found.kind != Found::Kind::none) return found.sequence > entry.sequence;
  }
  return false;
}

bool is_in_memtable(const ReadState& state, TableId table, const Entry& entry, Sequence oldest) {
  const auto has_key = [&](const std::shared_ptr<Generation>& generation) {
    return generation->memtable->get(table, key_prefix(entry.key), entry.key, oldest).has_value();
  };
  return has_key(state.active) || std::ranges::any_of(state.waiting, has_key);
}

Result<GarbageEstimate> GarbageSampler::estimate(const TableReader& file,
                                                 std::uint64_t seed) const {
  const std::uint64_t stride =
      std::max<std::uint64_t>(size_with_values(file.meta()) / samples_per_file, 1);
  GarbageEstimate total, sample;
  Section previous;
  for (std::uint64_t i = 0; i < samples_per_file; ++i) {
    const Result<BlockInfo> info = file.block_at(i * stride + seed % stride);
    if (!info) return info.error();
    if (info->place != previous) {
      const auto block = file.read_uncached(info->place);
      if (!block) return block.error();
      sample = examine(file, **block, info->place.size);
      total.cost += std::max(sample.cost, seek_cost_bytes);
      previous = info->place;
    }
    total.share += sample.share / samples_per_file;
    total.share_after_flush += sample.share_after_flush / samples_per_file;
  }
  return total;
}

GarbageEstimate GarbageSampler::examine(const TableReader& file, const Block& block,
                                        std::uint64_t stored_size) const {
  const StoredSizes sizes(block, stored_size);
  std::uint64_t bytes = 0;
  double all = 0, dead = 0, pending = 0;
  Entry newer;
  for (std::size_t i = 0; i < block.count(); ++i) {
    const Entry entry = block.entry(i);
    const double size = sizes.of(entry);
    all += size;
    bytes += entry.key.size() + entry.value.size();
    if ((i > 0 && newer.key == entry.key && newer.sequence <= oldest_) || is_dead(file, entry))
      dead += size;
    else if (is_in_memtable(state_, file.meta().table, entry, oldest_))
      pending += size;
    else
      dead += size * saved_by_shrinking(entry);
    newer = entry;
  }
  return {dead / all, (dead + pending) / all, bytes};
}

bool GarbageSampler::is_dead(const TableReader& file, const Entry& entry) const {
  if (entry.sequence > oldest_) return false;
  if (is_shadowed(*state_.version, file, entry, oldest_)) return true;
  if (entry.kind != EntryKind::remove)
    return spec_.may_drop && spec_.may_drop(entry.key, head_of(entry));
  return !hides_older(file, entry) && (!spec_.may_forget || spec_.may_forget(entry.key));
}

double GarbageSampler::saved_by_shrinking(const Entry& entry) const {
  if (!spec_.shrink || entry.kind == EntryKind::remove || entry.sequence > oldest_) return 0;
  const auto shrunk = spec_.shrink(entry.key, head_of(entry));
  const std::size_t size = entry.value.size() + stored_body_size(entry);
  if (!shrunk || shrunk->size() >= size) return 0;
  return static_cast<double>(size - shrunk->size()) / static_cast<double>(entry.key.size() + size);
}

bool GarbageSampler::hides_older(const TableReader& file, const Entry& entry) const {
  const PointRead read(entry.key, oldest_, ReadMode::blocking);
  Candidates candidates;
  state_.version->find_candidates(file.meta().table, read, candidates);
  for (std::size_t i = candidates.count(); i-- > 0 && &candidates[i] != &file;)
    if (candidates[i].may_contain(read.key, read.hash)) return true;
  return false;
}

}  // namespace ouro::engine
