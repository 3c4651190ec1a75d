#include "kv/transfer/transfer_source.hpp"

#include "base/check.hpp"
#include "kv/transfer/archive_chunk.hpp"
#include "kv/transfer/transfer_cost.hpp"
#include "kv/wire/call.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace ouro::kv {

struct TransferSource::Session {
  NodeId receiver{};
  ArcId arc;
  Epoch epoch = 0;
  bool seeds = false;  // the receiver gets no writes of the arc yet
  Instant used;
  Instant snapshot_taken;
  ArcSnapshot at;  // of the present round
  /// Null: the round streams the whole arc. Jobs on the lane may still read that of an earlier one.
  std::shared_ptr<const Difference> difference;
  DotSet theirs;              // the receiver's clock when the round began
  DotSet missing;             // what the snapshot has beyond it
  bool log_is_whole = false;  // in the snapshot
  ArcSnapshot archive;  // taken at its first chunk, so that a busy key cannot prolong the copy
  // Of the last chunk:
  SetDigest digest;
  std::vector<std::uint64_t> omitted;
  Duration transit{};  // how long it may take to cross a narrow link
};

namespace {

/// For receivers that do not name a size.
constexpr std::size_t chunk_bytes_default = std::size_t{256} << 10;
/// The narrowest share of a link for which a session outlasts its chunk.
constexpr std::size_t transit_bytes_per_second = 1024;

/// For one answer.
constexpr std::size_t charged_most = std::size_t{1} << 20;

Error gone(std::uint64_t session) {
  return {ErrorCode::not_found,
          "this node has no transfer session " + std::to_string(session) + ": open a new one"};
}

Error log_being_split() { return {ErrorCode::busy, "the dot log of the arc is being split"}; }

/// What a round reads before its first chunk.
struct Prepared {
  DotSet clock;
  DotSet missing;
  std::optional<Difference> difference;
};

Result<Prepared> prepare(const ArcSnapshot& at, bool full, const DotSet& theirs,
                         const ScanLimits& limits) {
  Prepared prepared;
  Result<DotSet> clock = clock_in(at);
  if (!clock) return clock.error();
  prepared.clock = std::move(*clock);
  prepared.missing = prepared.clock.difference(theirs);
  if (full) return prepared;
  auto difference = find_difference(at, prepared.missing, limits);
  if (!difference) return difference.error();
  prepared.difference = std::move(*difference);
  return prepared;
}

}  // namespace

// A coroutine, because the caller may be on another loop until the task starts.
Task<Message> TransferSource::answer(NodeId from, Message request, Instant) {
  expire();
  if (!is_kind_of<CloseOrder>(request.kind)) co_return co_await dispatch(from, std::move(request));
  const Result<CloseOrder> order = decode<CloseOrder>(request);
  if (!order) co_return refusal();
  if (find(from, order->arc, order->session)) sessions_.erase(order->session);
  co_return encode_reply<CloseOrder>(Status());
}

Task<Message> TransferSource::dispatch(NodeId from, Message request) {
  const auto by = [this, from](auto method) { return std::bind_front(method, this, from); };
  if (is_kind_of<RoundOrder>(request.kind))
    return serve<RoundOrder>(std::move(request), by(&TransferSource::begin_round));
  if (is_kind_of<ChunkOrder>(request.kind))
    return serve<ChunkOrder>(std::move(request), by(&TransferSource::read_chunk));
  if (is_kind_of<SketchOrder>(request.kind))
    return serve<SketchOrder>(std::move(request), by(&TransferSource::sketch));
  if (is_kind_of<LogOrder>(request.kind))
    return serve<LogOrder>(std::move(request), by(&TransferSource::read_log));
  return serve<OpenOrder>(std::move(request), by(&TransferSource::open));  // refuses other kinds
}

Task<Result<Opened>> TransferSource::open(NodeId from, OpenOrder order) {
  if (order.arc_count != parts_.metadata.view()->ring().arc_count())
    co_return Error{ErrorCode::busy, "the nodes do not agree on the number of arcs yet"};
  // A receiver has one session of an arc: what it forgot, or never heard of, is not kept for it.
  std::erase_if(sessions_, [&](const auto& entry) {
    return entry.second->receiver == from && entry.second->arc == order.arc;
  });
  if (!make_room())
    co_return Error{ErrorCode::busy, "this node has reached its limit of outgoing transfers"};
  const auto session = std::make_shared<Session>();
  session->receiver = from;
  session->arc = order.arc;
  session->epoch = order.epoch;
  session->used = parts_.clock.now();
  // The boot makes it another number in every run.
  const std::uint64_t id = (std::uint64_t{parts_.self.boot} << 32) + ++last_session_;
  sessions_.emplace(id, session);
  // Copied at the same moment as the clock: the end of a stream moves dots from one to the other.
  const Passed record = parts_.home.streams().record_of(order.arc);
  Result<DotSet> clock = co_await parts_.home.streams().durable_clock(order.arc, order.epoch);
  if (!clock) {
    sessions_.erase(id);
    co_return clock.error();
  }
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  session->seeds = view->target() && view->is_assigned(from, order.arc.arc, order.arc.n) &&
                   !view->replicas(order.arc.arc, order.arc.n).contains(from);
  if (session->seeds) parts_.home.streams().note_seeded(order.arc, order.epoch);
  Opened opened{id, std::move(*clock)};
  opened.record = record_beyond(order.arc, record, opened.clock);
  co_return opened;
}

bool TransferSource::make_room() {
  // Sessions across a slow link spend most of their time waiting, so more run at once.
  const std::size_t most = parts_.limits.sessions * (parts_.metadata.view()->has_regions() ? 4 : 1);
  if (sessions_.size() < most) return true;
  const auto oldest =
      std::ranges::min_element(sessions_, {}, [](const auto& entry) { return entry.second->used; });
  if (oldest == sessions_.end() || parts_.clock.now() - oldest->second->used <= parts_.limits.idle)
    return false;
  sessions_.erase(oldest);
  return true;
}

Task<Result<Round>> TransferSource::begin_round(NodeId from, RoundOrder order) {
  const Result<SessionPointer> found = find(from, order.arc, order.session);
  if (!found) co_return found.error();
  const SessionPointer session = *found;
  session->log_is_whole = parts_.home.state().log_is_whole(order.arc);
  if (!order.full && !session->log_is_whole) co_return log_being_split();
  session->at = ArcSnapshot();
  session->difference.reset();
  // Only what is durable is shown (R7), and the clock is the one in the snapshot: one in memory
  // would name changes that are not in it.
  const Result<DotSet> durable = co_await parts_.home.streams().durable_clock(order.arc);
  if (!durable) co_return durable.error();
  const ArcSnapshot at{&parts_.db, parts_.db.snapshot(), parts_.metadata.view(), order.arc};
  auto work = [at, full = order.full, theirs = order.clock, limits = parts_.limits.scan] {
    return prepare(at, full, theirs, limits);
  };
  auto prepared = on_lane<Prepared>(parts_.lane, std::move(work));
  Result<Prepared> ready = co_await std::move(prepared);
  if (!ready) co_return ready.error();
  if (const Result<SessionPointer> still = find(from, order.arc, order.session); !still)
    co_return still.error();
  Round round;
  round.full_needed = !order.full && !ready->difference;
  round.clock = std::move(ready->clock);
  if (round.full_needed) co_return round;
  session->at = at;
  session->theirs = std::move(order.clock);
  session->missing = std::move(ready->missing);
  session->difference = nullptr;
  if (ready->difference)
    session->difference = std::make_shared<const Difference>(std::move(*ready->difference));
  session->snapshot_taken = parts_.clock.now();
  co_return round;
}

Task<Result<Chunk>> TransferSource::read_chunk(NodeId from, ChunkOrder order) {
  const Result<SessionPointer> found = order.archive
                                           ? find(from, order.arc, order.session)
                                           : find_in_round(from, order.arc, order.session);
  if (!found) co_return found.error();
  const SessionPointer session = *found;
  if (order.archive && session->archive.db == nullptr)
    session->archive = {&parts_.db, parts_.db.snapshot(), parts_.metadata.view(), order.arc};
  ScanLimits limits = parts_.limits.scan;
  if (session->seeds) limits.keys = parts_.limits.seed_keys;
  limits.bytes = std::min(limits.bytes, order.bytes != 0 ? order.bytes : chunk_bytes_default);
  auto work = [difference = session->difference, archive = order.archive,
               at = order.archive ? session->archive : session->at, start = std::move(order.start),
               theirs = order.filtered ? session->theirs : DotSet(),
               limits]() -> Result<StreamRead> {
    if (!difference && !archive) return read_stream(at, start, theirs, limits);
    Result<Chunk> chunk = archive ? read_archive_chunk(at, start, limits)
                                  : read_difference(at, *difference, start, limits);
    if (!chunk) return chunk.error();
    return StreamRead{std::move(*chunk), {}};
  };
  auto reading = on_lane<StreamRead>(parts_.lane, std::move(work));
  const bool streams = order.archive || session->difference == nullptr;
  Result<StreamRead> read = co_await std::move(reading);
  // The receiver pays in full. Here the wait must end while it still waits for the answer.
  if (read) {
    const std::size_t cost = throttle_cost(read->chunk, streams) + scan_cost(read->skipped_bytes);
    co_await parts_.governor.admit(std::min(cost, charged_most));
  }
  // A removal of the arc empties snapshots too, and what it empties must not look like absence.
  if (const Result<SessionPointer> still = find(from, order.arc, order.session); !still)
    co_return still.error();
  if (!read) co_return read.error();
  // A receiver that did not ask for a filter takes every omitted key for deleted.
  check(order.filtered || read->omitted.empty());
  session->digest = read->chunk.omitted;
  session->omitted = std::move(read->omitted);
  session->transit = std::chrono::seconds(payload_bytes(read->chunk) / transit_bytes_per_second);
  co_return std::move(read->chunk);
}

Task<Result<SetSketch>> TransferSource::sketch(NodeId from, SketchOrder order) {
  const Result<SessionPointer> found = find_in_round(from, order.arc, order.session);
  if (!found) co_return found.error();
  // A late request for an earlier chunk may have been served since.
  if ((*found)->digest != order.omitted) co_return gone(order.session);
  auto work = [elements = (*found)->omitted, cells = order.cells]() -> Result<SetSketch> {
    return SetSketch::of(elements, cells);
  };
  auto sketching = on_lane<SetSketch>(parts_.lane, std::move(work));
  co_return co_await std::move(sketching);
}

Task<Result<LogPage>> TransferSource::read_log(NodeId from, LogOrder order) {
  const Result<SessionPointer> found = find_in_round(from, order.arc, order.session);
  if (!found) co_return found.error();
  if (!(*found)->log_is_whole) co_return log_being_split();
  auto work = [at = (*found)->at, dots = (*found)->missing, after = order.after,
               limits = parts_.limits.scan] { return read_log_page(at, dots, after, limits); };
  (*found)->transit = std::chrono::seconds(parts_.limits.scan.bytes / transit_bytes_per_second);
  auto reading = on_lane<LogPage>(parts_.lane, std::move(work));
  co_return co_await std::move(reading);
}

Result<TransferSource::SessionPointer> TransferSource::find_in_round(NodeId from, ArcId arc,
                                                                     std::uint64_t session) {
  Result<SessionPointer> found = find(from, arc, session);
  if (!found) return found;
  if ((*found)->at.db == nullptr) return gone(session);
  check((*found)->at.snapshot != nullptr);  // R12: all chunks of a round show one state
  return found;
}

Result<TransferSource::SessionPointer> TransferSource::find(NodeId from, ArcId arc,
                                                            std::uint64_t session) {
  const auto at = sessions_.find(session);
  if (at == sessions_.end() || at->second->receiver != from || at->second->arc != arc)
    return gone(session);
  if (const Status valid = still_valid(*at->second); !valid) {
    sessions_.erase(at);
    return valid.error();
  }
  at->second->used = parts_.clock.now();
  return at->second;
}

Status TransferSource::still_valid(const Session& session) const {
  if (parts_.home.state().dropping(session.arc))
    return Error{ErrorCode::stale_epoch, "the arc is being removed from this node"};
  if (parts_.fence.changed_at(session.arc) != session.epoch)
    return Error{ErrorCode::stale_epoch, "the arc has changed since the transfer began"};
  return {};
}

void TransferSource::expire() {
  const Instant now = parts_.clock.now();
  std::erase_if(sessions_, [&](const auto& entry) {
    const Session& session = *entry.second;
    const bool old =
        session.at.db != nullptr && now - session.snapshot_taken > parts_.limits.snapshot_age;
    return old || now - session.used > parts_.limits.idle + session.transit;
  });
}

}  // namespace ouro::kv
