#include "strong/host/shard_sizes.hpp"

#include "runtime/on_lane.hpp"
#include "strong/host/shard_rows.hpp"

#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr std::size_t measured_chunk_bytes = std::size_t{256} << 10;
constexpr Duration measuring_pause = std::chrono::milliseconds(100);

Task<void> measure_shard(HostContext& host, std::shared_ptr<Replica> replica) {
  const raft::Index index = replica->visible().index;
  const RowSlot slot = replica->visible().slot;
  const std::shared_ptr<const Rows> rows = make_shard_rows(host.db(), replica->id(), slot);
  std::uint64_t bytes = 0;
  const auto contents = std::make_shared<ShardContents>();
  std::string next;
  while (!replica->is_stopped() && replica->visible().slot == slot) {
    auto read = [rows, next, contents, client_bytes = host.parts.client_bytes] {
      const auto visit = [&](std::string_view key, std::string_view value) {
        const std::optional<std::uint64_t> size = client_bytes(key, value);
        contents->keys += size ? 1 : 0;
        contents->bytes += size.value_or(0);
      };
      return read_row_chunk(*rows, nullptr, next, measured_chunk_bytes, visit);
    };
    auto reading = on_lane<RowChunk>(host.parts.read_lane, std::move(read));
    Result<RowChunk> chunk = co_await std::move(reading);
    if (!chunk) co_return;  // the engine reports damage by itself
    bytes += chunk->command.size() - 1;
    next = std::move(chunk->next);
    if (next.empty()) replica->set_size(bytes, *contents, index);
    const auto share = static_cast<std::int64_t>(chunk->command.size() * 16 / measured_chunk_bytes);
    co_await sleep_until(host.parts.loop.clock(), host.now() + measuring_pause * share / 16);
    if (next.empty()) co_return;
  }
}

}  // namespace

Task<void> measure_shards(HostContext& host, const ReplicaSet& replicas, bool& running) {
  std::vector<std::shared_ptr<Replica>> changed;
  for (const auto& [id, replica] : replicas.running())
    if (replica->needs_measuring()) changed.push_back(replica);
  for (const auto& replica : changed) co_await measure_shard(host, replica);
  running = false;
}

}  // namespace ouro::strong
