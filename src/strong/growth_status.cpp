#include "strong/growth_status.hpp"

#include <algorithm>

namespace ouro::strong {
namespace {

unsigned split_percent(const ShardStatus& parent, const ShardStatus& child) {
  constexpr unsigned copied = 80;  // the rest is for the cleanup
  if (!child.incoming) return 100;
  if (parent.split == SplitStage::transactions || parent.split == SplitStage::cleanup)
    return copied;
  const std::uint64_t moving = parent.client_bytes.value_or(0) / 2;
  if (moving == 0) return 0;
  return static_cast<unsigned>(copied * std::min(child.client_bytes.value_or(0), moving) / moving);
}

std::string split_obstacle(const ShardStatus& parent, const ShardStatus& child) {
  if (!child.incoming) return {};
  if (!parent.leader) return "a leader of shard " + std::to_string(parent.shard);
  if (!child.leader) return "a leader of shard " + std::to_string(child.shard);
  switch (parent.split) {
    case SplitStage::other_copy:
      return "another copy on the leader of shard " + std::to_string(parent.shard);
    case SplitStage::read_error:
      return "shard " + std::to_string(parent.shard) +
             ", whose leader cannot read its rows; see ouro doctor";
    case SplitStage::child:
      return "shard " + std::to_string(child.shard) + " to accept rows";
    case SplitStage::transactions:
      return "transactions in shard " + std::to_string(parent.shard);
    default:
      return {};
  }
}

}  // namespace

std::optional<GrowthStatus> growth_status(std::span<const ShardStatus> shards, unsigned minimum) {
  const auto count = static_cast<unsigned>(shards.size());
  const unsigned parents = count / 2;
  if (parents == 0 || std::ranges::none_of(shards, &ShardStatus::incoming)) {
    if (count >= minimum) return std::nullopt;
    return GrowthStatus{minimum, 0, "the next doubling to begin; see ouro doctor"};
  }
  GrowthStatus growth{std::max(count, minimum)};
  for (unsigned parent = 0; parent < parents; ++parent) {
    const ShardStatus& child = shards[parent + parents];
    growth.percent += split_percent(shards[parent], child);
    if (growth.waiting_for.empty() || shards[parent].split == SplitStage::read_error)
      growth.waiting_for = split_obstacle(shards[parent], child);
  }
  growth.percent /= parents;
  return growth;
}

bool has_outgrown(std::span<const ShardStatus> shards, std::uint32_t shard_mib) {
  std::size_t large = 0;
  for (const ShardStatus& shard : shards) {
    if (shard.incoming || !shard.leader) return false;
    if (shard.client_bytes.value_or(0) > std::uint64_t{shard_mib} << 20) ++large;
  }
  return shard_mib != 0 && 2 * large > shards.size();
}

}  // namespace ouro::strong
