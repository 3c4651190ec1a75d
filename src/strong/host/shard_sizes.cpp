#include "strong/host/shard_sizes.hpp"

#include "runtime/on_lane.hpp"
#include "strong/host/row_counter.hpp"

#include <memory>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

/// After each chunk of a scan.
constexpr Duration measuring_pause = std::chrono::milliseconds(100);

/// Returns whether it has made progress, and has rows left to scan.
Task<bool> measure_shard(HostContext& host, std::shared_ptr<Replica> replica, bool scan) {
  const std::shared_ptr<RowCounter> counter = replica->row_counter();
  if (!counter) co_return false;
  const auto update = counter->begin_update(replica->visible().index, scan);
  if (!update) co_return false;
  Result<bool> done = false;
  while (done && !*done) {
    auto running = on_lane<bool>(host.parts.read_lane, [update] { return update->run(); });
    done = co_await std::move(running);
    if (replica->row_counter() != counter) co_return false;
  }
  if (!done) {
    replica->discard_row_counter();  // the engine reports damage by itself
    co_return false;
  }
  counter->end_update(*update);
  const RowCounter::Count& count = counter->count();
  if (count.complete) replica->set_size(count.totals.bytes, count.totals.contents, count.index);
  co_return !count.complete;
}

}  // namespace

Task<void> measure_shards(HostContext& host, const ReplicaSet& replicas, bool& running) {
  while (!host.closing) {
    std::vector<std::shared_ptr<Replica>> counted;
    for (const auto& [id, replica] : replicas.running())
      if (replica->row_counter()) counted.push_back(replica);
    bool scanning = false;
    for (const auto& replica : counted) {
      const bool unfinished = co_await measure_shard(host, replica, !scanning);
      scanning = scanning || unfinished;
    }
    if (!scanning) break;
    co_await sleep_until(host.parts.loop.clock(), host.now() + measuring_pause);
  }
  running = false;
}

}  // namespace ouro::strong
