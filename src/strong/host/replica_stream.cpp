#include "strong/host/replica_stream.hpp"

#include "base/check.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/on_lane.hpp"
#include "strong/host/log_stream.hpp"
#include "strong/host/snapshot_sender.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr unsigned streams_per_host = 2;
constexpr std::size_t stream_chunk_min = std::size_t{4} << 10;
constexpr std::size_t stream_chunk_max = std::size_t{1} << 20;
/// Includes the wait for the receiver's rate limit, which all its transfers share.
constexpr Duration stream_idle_timeout = std::chrono::seconds(60);
constexpr Duration stream_install_time = std::chrono::seconds(2);
constexpr Duration stream_failure_pause = std::chrono::milliseconds(500);

Replica::StreamPin pin_after_rows(const Replica& replica) {
  return {replica.visible().index + 1, replica.applied_bytes()};
}

}  // namespace

void ReplicaStream::start(const std::shared_ptr<Replica>& replica, NodeId to, raft::Term term) {
  HostContext& host = replica->host();
  if (host.streams >= streams_per_host || replica->pins().contains(to))
    return replica->core().snapshot_ended(to, false);
  ++host.streams;
  replica->pins()[to] = pin_after_rows(*replica);
  host.nursery.spawn(run(replica, to, term));
}

Task<void> ReplicaStream::run(std::shared_ptr<Replica> replica, NodeId to, raft::Term term) {
  HostContext& host = replica->host();
  ReplicaStream stream(*replica, to, term);
  const Status sent = co_await stream.transfer();
  if (!sent && stream.leads()) {
    host.parts.log(true, fmt::format("msg=\"sending a shard failed\" {} to={} cause={:?}",
                                     replica->title(), to_integer(to), sent.error().message));
    co_await sleep_until(host.parts.loop.clock(), host.now() + stream_failure_pause);
  }
  check(host.streams > 0 && replica->pins().contains(to));
  --host.streams;
  replica->pins().erase(to);
  if (stream.leads()) replica->core().snapshot_ended(to, sent.has_value());
}

Task<Status> ReplicaStream::transfer() {
  Result<raft::Index> reached = raft::Index();
  if (!lacks_only_rows()) reached = co_await send_missed_entries(*this);
  if (reached && *reached == 0) {
    pin() = pin_after_rows(replica_);
    reached = co_await send_snapshot(*this);
    if (reached) ++host_.counters.snapshots_sent;
  }
  if (!reached) co_return reached.error();
  // The pin protects the log until the replica has acknowledged the stream to Raft.
  pin().in_memory = true;
  const Instant enough = host_.now() + stream_install_time;
  while (leads() && (replica_.core().followers().at(to_).match() < *reached || lacks_only_rows()) &&
         host_.now() < enough)
    co_await sleep_until(host_.parts.loop.clock(), host_.now() + host_tick);
  co_return Status();
}

bool ReplicaStream::leads() const {
  const raft::Core& core = replica_.core();
  return !replica_.is_stopped() && core.term() == term_ && core.followers().contains(to_);
}

bool ReplicaStream::is_replicating() const {
  return leads() && replica_.core().followers().at(to_).state() == raft::Progress::State::replicate;
}

bool ReplicaStream::lacks_only_rows() const {
  return is_replicating() && replica_.incomplete_peers().contains(to_);
}

std::size_t ReplicaStream::chunk_bytes() const {
  return std::clamp(host_.parts.log_bytes / 4, stream_chunk_min, stream_chunk_max);
}

// Checked after each read: a replica that no longer leads may have dropped the rows.
Task<Result<SharedBytes>> ReplicaStream::call(Message request) {
  if (!leads()) co_return Error{ErrorCode::not_leader, "the term has ended"};
  Loop& loop = host_.parts.loop;
  const auto cancelled = [this] { return host_.closing || !leads(); };
  auto calling =
      call_bulk(loop.peers(), loop.clock(), {to_, PeerLane::bulk, stream_idle_timeout, cancelled},
                std::move(request));
  const Result<Message> response = co_await std::move(calling);
  co_return read_reply(response).result;
}

Task<Result<std::vector<raft::Entry>>> ReplicaStream::read_entries(raft::Index from,
                                                                   raft::Index to) {
  auto read = [&db = host_.db(), id = replica_.id(), from, to, bytes = chunk_bytes()] {
    return read_log(db, id, from, to, bytes);
  };
  auto reading = on_lane<std::vector<raft::Entry>>(host_.parts.read_lane, std::move(read));
  Result<std::vector<raft::Entry>> entries = co_await std::move(reading);
  if (!entries) co_return entries;
  Replica::StreamPin& kept = pin();
  for (const raft::Entry& entry : *entries) kept.bytes += raft::cost(entry);
  kept.next = from + entries->size();
  co_return entries;
}

}  // namespace ouro::strong
