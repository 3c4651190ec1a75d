#include "strong/host/value_repair.hpp"

#include "kv/flow/committed.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/on_lane.hpp"
#include "strong/host/replica.hpp"
#include "strong/host/shard_rows.hpp"
#include "strong/row_heads.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration row_fetch_idle_timeout = std::chrono::seconds(2);
/// Limits the requests for values of which no copy is left.
constexpr Duration value_repair_pause = std::chrono::milliseconds(10);
/// Bridges the time between two rounds.
constexpr Duration repair_failure_lasts = std::chrono::seconds(5);

}  // namespace

Task<Result<SharedBytes>> read_replica_row(const Replica& replica, std::string key,
                                           ByteSlice body) {
  HostContext& host = replica.host();
  auto work = [rows = make_shard_rows(host.db(), replica.id(), replica.visible().slot),
               name = std::move(key), body]() -> Result<SharedBytes> {
    const auto read = rows->get(name, {.body = body});
    if (!read) return read.error();
    if (const std::optional<SharedBytes>& row = *read) return *row;
    return Error{ErrorCode::not_found, "the replica has no such row"};
  };
  return on_lane<SharedBytes>(host.parts.read_lane, std::move(work));
}

void ValueRepair::start(Keys keys) {
  if (replica_.is_stopped() || std::exchange(running_, true)) return;
  unchanged_ = std::move(keys);
  slot_ = replica_.visible().slot;
  silent_.clear();
  replica_.host().nursery.spawn(run(replica_.shared_from_this()));
}

void ValueRepair::note(std::span<const raft::Entry> entries) {
  if (unchanged_.empty()) return;
  const auto forget = [this](std::string_view key, std::optional<std::string_view> /*value*/) {
    if (const auto at = unchanged_.find(key); at != unchanged_.end()) unchanged_.erase(at);
  };
  for (const raft::Entry& entry : entries)
    if (is_rows_entry(entry) && !for_each_row_change(entry.data.view(), forget)) unchanged_.clear();
}

bool ValueRepair::is_failing() const { return replica_.host().now() < failing_until_; }

Task<void> ValueRepair::run(std::shared_ptr<Replica> replica) {
  co_await replica->value_repair().repair_all();
}

Task<void> ValueRepair::repair_all() {
  Clock& clock = replica_.host().parts.loop.clock();
  // The heads must show the entries that were queued before note() knew the keys.
  const raft::Index queued = replica_.queued_state().index;
  while (!replica_.is_stopped() && replica_.visible().index < queued)
    co_await sleep_until(clock, clock.now() + value_repair_pause);
  while (!replica_.is_stopped() && !unchanged_.empty()) {
    const std::string key = *unchanged_.begin();
    const Status repaired = co_await repair(key);
    if (unchanged_.erase(key) == 0 || repaired || replica_.is_stopped()) continue;
    report(repaired.error());
    co_await sleep_until(clock, clock.now() + value_repair_pause);
  }
  running_ = false;
}

Task<Status> ValueRepair::repair(std::string key) {
  HostContext& host = replica_.host();
  const Result<SharedBytes> head = co_await read_replica_row(replica_, key, no_bytes);
  if (!head && head.error().code != ErrorCode::not_found) co_return head.error();
  if (!head || !is_row_head(key, head->view())) co_return Status();  // it was replaced already
  if (host.is_full()) co_return host.writable;
  const Result<SharedBytes> row = co_await fetch(key, *head);
  if (!row) co_return row.error();

  // Nothing suspends from here until the batch is queued, so later entries overwrite it.
  if (replica_.is_stopped() || replica_.queued_state().slot != slot_) co_return Status();
  if (!unchanged_.contains(key)) co_return Status();
  engine::Batch batch;
  batch.put(shard_rows_table, slot_prefix(replica_.id(), slot_) + key, row->view());
  writing_ = true;
  const Status stored = co_await kv::committed(host.db(), std::move(batch), engine::Durability::os);
  writing_ = false;
  co_return stored;
}

// A peer with an older revision will catch up. If one has a newer revision, the log brings it.
Task<Result<SharedBytes>> ValueRepair::fetch(std::string key, SharedBytes head) {
  Loop& loop = replica_.host().parts.loop;
  const RowRequest request{replica_.id(), std::move(key)};
  const auto cancelled = [this] { return replica_.is_stopped(); };
  const std::vector<NodeId> nodes = replica_.assignment().placement->replicas;
  for (const NodeId node : nodes) {
    if (node == replica_.host().parts.self || silent_.contains(node) ||
        !loop.peers().reachable(node))
      continue;
    auto calling =
        call_bulk(loop.peers(), loop.clock(),
                  {node, PeerLane::bulk, row_fetch_idle_timeout, cancelled}, to_message(request));
    const Result<Message> response = co_await std::move(calling);
    if (!response) silent_.insert(node);
    const Result<SharedBytes> copy = read_reply(response).result;
    if (copy && matches_head(copy->view(), head.view())) co_return copy;
  }
  co_return Error{ErrorCode::not_found, "no reachable replica has a good copy"};
}

// It names no key, because users who may see none can read the log.
void ValueRepair::report(const Error& error) {
  HostContext& host = replica_.host();
  if (!is_failing())
    host.parts.log(true, fmt::format("msg=\"cannot repair a corrupt value\" {} cause={:?}",
                                     replica_.title(), error.message));
  failing_until_ = host.now() + repair_failure_lasts;
}

}  // namespace ouro::strong
