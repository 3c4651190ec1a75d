#include "kv/transfer/transfer_receiver.hpp"

#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration answer_within = 20s;
constexpr Duration pause = 200ms;
/// A source that answers nothing for so long is given up: its caller knows whom else to ask.
constexpr Duration patience = 3s;
constexpr unsigned attempts_for_a_chunk = 3;
constexpr unsigned rounds_max = 16;
/// Of keys that this node cannot read. The next pull goes on behind them: where nothing can be read
/// there is no use in having the whole arc sent.
constexpr unsigned passed_by_max = 64;
// Stretches that are not used up by what cannot be read: once it can be the stream must end.
constexpr std::size_t room_for_readable = 64;
constexpr Duration rest_least = 30s;
constexpr int rest_share = 10;
constexpr Duration rest_most = 5min;

/// May the same question get another answer later?
bool passes(ErrorCode code) {
  return code == ErrorCode::busy || code == ErrorCode::unreachable ||
         code == ErrorCode::connection_lost || code == ErrorCode::timeout ||
         code == ErrorCode::not_found;
}

Error bad_chunk(std::string_view what) {
  return {ErrorCode::corruption, "a chunk of an arc's stream: " + std::string(what)};
}

/// The frames of a chunk. `context`: what holds for each of its keys.
Result<std::vector<KeyFrame>> frames_of(const Chunk& chunk, const DotSet& context) {
  std::vector<KeyFrame> frames;
  frames.reserve(chunk.entries.size());
  std::size_t at = 0;
  for (const ChunkEntry& entry : chunk.entries) {
    KeyFrame key;
    key.data_key = entry.data_key;
    key.frame.context = context;
    if (entry.size > 0) {
      Result<Object> object = decode_record(chunk.records.part(at, entry.size));
      if (!object) return object.error();
      key.frame.live = std::move(object->live);
      key.frame.context.add(object->rest);
    }
    key.frame.context.add(entry.names);
    for (const Interval& interval : entry.names.intervals())
      for (std::uint64_t counter = interval.first; counter <= interval.last; ++counter)
        key.frame.names.push_back({interval.actor, counter});
    at += entry.size;
    frames.push_back(std::move(key));
  }
  return frames;
}

/// Where a chunk can be cut: before and behind each key, and last at its end.
std::vector<std::string> bounds_of(const std::vector<KeyFrame>& frames, const std::string& end) {
  std::vector<std::string> bounds;
  for (const KeyFrame& frame : frames) {
    bounds.push_back(frame.data_key);
    bounds.push_back(frame.data_key + '\0');
  }
  bounds.push_back(end);
  return bounds;
}

/// What the source itself had passed over there, beyond its clock: its first entry has no key then.
DotSet take_passed(Chunk& chunk) {
  if (chunk.entries.empty() || !chunk.entries.front().data_key.empty()) return {};
  DotSet passed = std::move(chunk.entries.front().names);
  chunk.entries.erase(chunk.entries.begin());
  return passed;
}

/// A chunk must lie in its arc and behind its start, whatever its sender believes.
Status check_chunk(const Chunk& chunk, const engine::Range& arc, const std::string& start,
                   const DotSet& missing) {
  if (!chunk.end.empty() && chunk.end <= start) return bad_chunk("its position moves backwards");
  if (!chunk.end.empty() && !arc.end.empty() && chunk.end > arc.end)
    return bad_chunk("its position is outside the arc");
  for (const ChunkEntry& entry : chunk.entries) {
    const bool elsewhere = entry.data_key.empty() && entry.size == 0 && start.empty();
    const bool inside = entry.data_key >= arc.start && entry.data_key >= start &&
                        (arc.end.empty() || entry.data_key < arc.end);
    if (!inside && !elsewhere) return bad_chunk("a key does not belong in it");
    if (!missing.covers(entry.names)) return bad_chunk("it contains dots that were not requested");
  }
  return {};
}

}  // namespace

/// A pull under way.
struct TransferReceiver::Pull {
  PullOrder order;
  Pulled pulled;
  std::uint64_t session = 0;
  Instant heard;  // when the source answered last, or was asked first
  /// It does not answer, or nothing that is of use: until the next answer that is sound.
  bool source_failed = false;
  Status unread = {};  // if the stream had to pass by keys that this node has and cannot read
  unsigned passed_by = 0;
};

Duration rest_after(const Error& why, Duration took) {
  if (passes(why.code) || why.code == ErrorCode::stale_epoch) return {};
  return std::clamp<Duration>(took * rest_share, rest_least, rest_most);
}

TransferReceiver::Exclusive::Exclusive(TransferReceiver& receiver, ArcId arc)
    : receiver_(receiver), arc_(arc), alone_(receiver.under_way_.insert(arc).second) {}

TransferReceiver::Exclusive::~Exclusive() {
  if (alone_) receiver_.under_way_.erase(arc_);
}

Status TransferReceiver::Exclusive::status() const {
  if (alone_) return {};
  return Error{ErrorCode::busy, "the arc is already being moved or removed here"};
}

Task<Result<Pulled>> TransferReceiver::pull(PullOrder order, bool* source_failed) {
  const Exclusive exclusive(*this, order.arc);
  if (const Status alone = exclusive.status(); !alone) co_return alone.error();
  if (parts_.home.state().dropping(order.arc)) {  // it came back before its removal had ended
    const Status cleared = co_await clear_arc(order.arc);
    if (!cleared) co_return cleared.error();
    const Status finished = co_await parts_.home.streams().finish_drop(order.arc);
    if (!finished) co_return finished.error();
  }
  Pull pull{std::move(order), {}, 0, parts_.clock.now()};
  while (true) {
    const Status ended = co_await attempt(pull);
    if (ended) break;
    if (source_failed != nullptr) *source_failed = pull.source_failed;
    if (!passes(ended.error().code)) co_return ended.error();
    const Instant again = parts_.clock.now() + pause;
    if (again >= pull.order.deadline || again - pull.heard >= patience)
      co_return Error{ErrorCode::timeout,
                      "the arc transfer timed out; last error: " + ended.error().message};
    co_await sleep_until(parts_.clock, again);
  }
  progressed_ = parts_.clock.now();
  // Not waited for long: a session that is not closed ends by itself.
  const CloseOrder close{pull.order.arc, pull.session};
  pull.order.deadline = std::min(pull.order.deadline, parts_.clock.now() + 1s);
  co_await ask(pull, encode(close));
  co_return std::move(pull.pulled);
}

// One session: rounds until the source's clock as of its fence is durably covered here.
Task<Status> TransferReceiver::attempt(Pull& pull) {
  const ArcId arc = pull.order.arc;
  const OpenOrder order{arc, parts_.metadata.view()->ring().arc_count(), pull.order.epoch};
  const Result<Message> reply = co_await ask(pull, encode(order));
  if (!reply) co_return reply.error();
  Result<Opened> opened = decode_open_reply(*reply);
  if (!opened) co_return opened.error();
  pull.source_failed = false;
  pull.session = opened->session;
  pull.pulled.fence_clock = std::move(opened->clock);
  ++pull.pulled.sessions;

  // A node that gave up its clock has put its leftover values back into it, without knowing what
  // they replaced. Differences would skip those dots, so every source must stream.
  bool full = pull.order.with_rests && pull.order.may_stream;
  for (unsigned round = 0; round < rounds_max; ++round) {
    Result<DotSet> mine = co_await parts_.home.streams().durable_clock(arc);
    if (!mine) co_return mine.error();
    pull.pulled.clock = *mine;
    const bool streaming = parts_.home.streams().passed(arc).begun();
    if (!streaming && !pull.order.with_rests && mine->covers(pull.pulled.fence_clock))
      co_return Status();
    full = full || streaming || mine->empty();
    pull.pulled.stream_needed = full && !pull.order.may_stream;
    if (pull.pulled.stream_needed) co_return Status();
    bool full_needed = false;
    const Status done = co_await run_round(pull, full, std::move(*mine), &full_needed);
    if (!done) co_return done;
    full = full_needed;
    // A source that cannot tell differences has not told anything yet.
    if (!full_needed) pull.order.with_rests = false;
  }
  co_return Error{ErrorCode::busy, "the source's clock is not covered after many rounds"};
}

Task<Status> TransferReceiver::run_round(Pull& pull, bool full, DotSet mine, bool* full_needed) {
  const ArcId arc = pull.order.arc;
  const RoundOrder order{arc, pull.session, full, mine};
  const Result<Message> reply = co_await ask(pull, encode(order));
  if (!reply) co_return reply.error();
  Result<Round> round = decode_round_reply(*reply);
  if (!round) co_return round.error();
  pull.source_failed = false;
  *full_needed = round->full_needed;
  if (round->full_needed) co_return Status();
  ++pull.pulled.rounds;
  if (full) co_return co_await stream(pull, std::move(round->clock));
  co_return co_await take_differences(pull, std::move(round->clock), std::move(mine));
}

// R13. Where an earlier stream was cut off this one goes on.
Task<Status> TransferReceiver::stream(Pull& pull, DotSet clock) {
  const ArcId arc = pull.order.arc;
  const engine::Range range = arc_range(arc);
  std::string start = parts_.home.streams().passed(arc).next();
  do {
    Result<Chunk> chunk = co_await fetch(pull, start);
    if (!chunk) co_return chunk.error();
    DotSet proven = take_passed(*chunk);
    proven.add(clock);
    if (const Status valid = check_chunk(*chunk, range, start, {}); !valid) co_return valid;
    std::string end = chunk->end;
    const Status taken = co_await take_chunk(pull, std::move(start), std::move(*chunk), proven);
    if (!taken) co_return taken;
    progressed_ = parts_.clock.now();
    start = std::move(end);
  } while (!start.empty());
  co_return pull.unread;
}

// In pieces, if this node has too many keys there to look at together; or cannot read them all.
// Then the pieces get smaller, down to single keys, and what still cannot be read is passed by.
Task<Status> TransferReceiver::take_chunk(Pull& pull, std::string start, Chunk chunk,
                                          const DotSet& clock) {
  const Result<std::vector<KeyFrame>> frames = frames_of(chunk, {});
  if (!frames) co_return frames.error();
  pull.source_failed = false;
  const std::vector<std::string> bounds = bounds_of(*frames, chunk.end);
  auto next = bounds.begin();
  std::ptrdiff_t most = bounds.end() - next;
  while (true) {
    while (!next->empty() && *next <= start) ++next;
    const std::ptrdiff_t count = std::min(most, bounds.end() - next);
    Stretch piece{start, next[count - 1], clock};
    Status taken = co_await take_piece(pull, *frames, piece);
    const bool unread = !taken && taken.error().code == ErrorCode::corruption;
    if (unread && count > 1) {
      most = count / 2;
      continue;
    }
    if (unread) taken = co_await pass_by(pull, piece);
    if (!taken) co_return taken;
    if (piece.end == chunk.end) co_return Status();
    start = std::move(piece.end);
    most = 2 * count;
  }
}

/// With those of the frames that lie in it. Its end comes nearer if too many keys are there.
Task<Status> TransferReceiver::take_piece(Pull& pull, const std::vector<KeyFrame>& frames,
                                          Stretch& piece) {
  const ArcId arc = pull.order.arc;
  const StreamMerger::Watch watch(parts_.home.streams(), arc, piece.start, piece.end);
  auto work = [at = latest(arc), start = piece.start, end = piece.end, limits = parts_.limits] {
    return keys_between(at, start, end, limits);
  };
  auto scanning = on_lane<FoundKeys>(parts_.lane, std::move(work));
  Result<FoundKeys> found = co_await std::move(scanning);
  if (!found && found.error().code == ErrorCode::io)
    co_return Error{ErrorCode::corruption, found.error().message};
  if (!found) co_return found.error();
  piece.end = std::move(found->end);
  StreamPart part;
  part.arc = arc;
  part.epoch = pull.order.epoch;
  std::ranges::copy_if(frames, std::back_inserter(part.frames),
                       [&piece](const KeyFrame& frame) { return piece.contains(frame.data_key); });
  part.passed = piece;
  part.local_keys = std::move(found->keys);
  co_return co_await parts_.home.streams().merge_part(std::move(part), &watch);
}

// The stream goes on behind it, and with an empty clock says nothing of what lies there: so the
// clock of the whole is not adopted, and the arc stays behind until all can be read.
Task<Status> TransferReceiver::pass_by(Pull& pull, Stretch piece) {
  pull.unread = Error{ErrorCode::corruption, "this node cannot read some of its keys"};
  const bool room = parts_.home.streams().passed(pull.order.arc).room(room_for_readable);
  if (++pull.passed_by > passed_by_max || !room) co_return pull.unread;
  piece.clock = DotSet();
  StreamPart nothing;
  nothing.arc = pull.order.arc;
  nothing.epoch = pull.order.epoch;
  nothing.passed = std::move(piece);
  co_return co_await parts_.home.streams().merge_part(std::move(nothing), nullptr);
}

// R12. The dot log says of every missing dot whose it is, so each key's context leaves out the
// missing dots of the others: they would wait in its rest for nothing. Keys that this node cannot
// read keep it from no others.
Task<Status> TransferReceiver::take_differences(Pull& pull, DotSet clock, DotSet mine) {
  const ArcId arc = pull.order.arc;
  const engine::Range range = arc_range(arc);
  const DotSet missing = clock.difference(mine);
  const DotSet known = clock.intersection(mine);
  Status unread;
  std::string start;
  do {
    Result<Chunk> chunk = co_await fetch(pull, start);
    if (!chunk) co_return chunk.error();
    if (const Status valid = check_chunk(*chunk, range, start, missing); !valid) co_return valid;
    Result<std::vector<KeyFrame>> frames = frames_of(*chunk, known);
    if (!frames) co_return frames.error();
    pull.source_failed = false;
    StreamPart part;
    part.arc = arc;
    part.epoch = pull.order.epoch;
    part.frames = std::move(*frames);
    const Status merged = co_await parts_.home.streams().merge_part(std::move(part), nullptr);
    if (!merged && merged.error().code != ErrorCode::corruption) co_return merged;
    if (!merged) unread = merged;
    progressed_ = parts_.clock.now();
    start = chunk->end;
  } while (!start.empty());
  co_return unread;
}

Task<Result<Chunk>> TransferReceiver::fetch(Pull& pull, std::string start) {
  const ChunkOrder order{pull.order.arc, pull.session, std::move(start)};
  Error last{ErrorCode::timeout, "no chunk was received"};
  for (unsigned attempt = 0; attempt < attempts_for_a_chunk; ++attempt) {
    const Result<Message> reply = co_await ask(pull, encode(order));
    Result<Chunk> chunk = reply ? decode_chunk_reply(*reply) : Result<Chunk>(reply.error());
    if (chunk) {
      std::size_t bytes = chunk->records.size();
      for (const ChunkEntry& entry : chunk->entries) bytes += entry.data_key.size();
      pull.pulled.keys += chunk->entries.size();
      pull.pulled.bytes += bytes;
      ++pull.pulled.chunks;
      co_await parts_.governor.admit(bytes + chunk->entries.size() * Governor::item_cost);
      co_return chunk;
    }
    last = chunk.error();
    const bool damaged = last.code == ErrorCode::corruption;  // perhaps on its way
    if (last.code == ErrorCode::not_found || (!damaged && !passes(last.code))) break;
    co_await sleep_until(parts_.clock, parts_.clock.now() + pause);
  }
  co_return last;
}

// Nobody may wait for an arc's data any more, while its source is asked again and again.
Status TransferReceiver::check_wanted(const PullOrder& order) const {
  if (ending_) return Error{ErrorCode::closed, "this node is shutting down"};
  if (parts_.metadata.view()->changed_at(order.arc.arc) > order.epoch)
    return Error{ErrorCode::stale_epoch, "the arc has changed since the transfer began"};
  return {};
}

Task<Result<Message>> TransferReceiver::ask(Pull& pull, Message request) {
  const Status wanted = check_wanted(pull.order);
  if (!wanted) co_return wanted.error();
  const Instant deadline = std::min(pull.order.deadline, parts_.clock.now() + answer_within);
  if (parts_.clock.now() >= deadline) co_return Error{ErrorCode::timeout, "the transfer timed out"};
  Result<Message> reply =
      co_await parts_.peers.call(pull.order.source, PeerLane::bulk, std::move(request), deadline);
  const Instant now = parts_.clock.now();
  if (reply) pull.heard = now;
  // Who was cut off by the end of the pull's time had only more to tell.
  const bool cut_off = now >= pull.order.deadline && now - pull.heard < patience;
  pull.source_failed = reply || !cut_off;
  co_return reply;
}

Task<void> TransferReceiver::end() {
  ending_ = true;
  co_return;
}

ArcSnapshot TransferReceiver::latest(ArcId arc) const {
  return {&parts_.db, nullptr, parts_.metadata.view(), arc};
}

Task<Result<Content>> TransferReceiver::content(ArcId arc) {
  const Result<DotSet> durable = co_await parts_.home.streams().durable_clock(arc);
  if (!durable) co_return durable.error();
  ArcSnapshot at = latest(arc);
  at.snapshot = parts_.db.snapshot();
  auto clock_work = [at] { return clock_in(at); };
  auto clock_read = on_lane<DotSet>(parts_.lane, std::move(clock_work));
  Result<DotSet> clock = co_await std::move(clock_read);
  if (!clock) co_return clock.error();
  Content content{std::move(*clock), {}};
  do {
    auto work = [at, sum = content.sum, limits = parts_.limits] {
      return add_content(at, sum, limits);
    };
    auto adding = on_lane<ContentSum>(parts_.lane, std::move(work));
    Result<ContentSum> sum = co_await std::move(adding);
    if (!sum) co_return sum.error();
    if (ending_) co_return Error{ErrorCode::closed, "this node is shutting down"};
    co_await parts_.governor.admit(sum->bytes - content.sum.bytes);
    content.sum = std::move(*sum);
  } while (!content.sum.next.empty());
  if (parts_.home.state().dropping(arc))
    co_return Error{ErrorCode::busy, "the arc was removed from this node meanwhile"};
  co_return content;
}

}  // namespace ouro::kv
