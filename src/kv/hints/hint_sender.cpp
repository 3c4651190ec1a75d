#include "kv/hints/hint_sender.hpp"

#include "kv/hints/fallback_choice.hpp"
#include "kv/model/placed.hpp"
#include "kv/transfer/transfer_receiver.hpp"
#include "kv/wire/call.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

// Most of what a message costs it costs however little is in it. The target takes it in bit by bit.
// Deliveries are sequential, so they grow while they are quick: otherwise round trips and syncs
// would limit the rate before the throttle does.
constexpr std::size_t delivery_bytes_min = 48 << 10, delivery_bytes_max = 384 << 10;
constexpr Duration quick_delivery = 200ms;
// What is read at once, to be brought in another order.
constexpr std::size_t read_bytes = 1 << 20;
constexpr Duration look_again = 500ms;
constexpr Duration answer_within = 10s;
constexpr Duration backoff_least = 500ms;
constexpr Duration backoff_most = 15s;
// So many bytes a second, on average, of hints that the target refuses each time.
constexpr std::uint64_t sent_in_vain = 256 << 10;
constexpr Duration pause_most = 10min;  // for others wait behind them
// How often hints for a node that stays away are looked over for those that are too old.
constexpr Duration between_old = 60s;
constexpr Duration check_again = 20ms;
// For the holders to which a leaving node passes a hint. Further ones are asked in the next round.
constexpr Duration pass_on_timeout = 2s;
constexpr std::size_t pass_on_attempts = 3;

std::size_t size_of(const HintRow& row) { return row.key.size() + row.value.size(); }

/// A large row waits for the target's governor behind those of other holders. This allows for ten
/// of them at the lowest rate.
Duration delivery_timeout(const std::vector<HintRow>& rows) {
  std::size_t largest = 0;
  for (const HintRow& row : rows) largest = std::max(largest, size_of(row));
  return answer_within + std::chrono::seconds(10 * largest / Pace::Limits().least);
}

/// The node had the write already.
bool is_known(const Status& delivered) {
  return !delivered && delivered.error().code == ErrorCode::exists;
}

/// Would the node refuse any other write too? Else it is about this one: say, the node cannot read
/// its own copy of the key.
bool refuses_all(ErrorCode code) {
  switch (code) {
    case ErrorCode::busy:
    case ErrorCode::no_space:
    case ErrorCode::closed:
    case ErrorCode::unreachable:
    case ErrorCode::connection_lost:
    case ErrorCode::timeout:
      return true;
    default:
      return false;
  }
}

}  // namespace

/// One look at all rows of a target.
struct HintSender::Round {
  NodeId target{};
  HintStore::Tally left;      // rows that stay
  std::size_t owed = 0;       // to the governor
  Status refused = {};        // why some of them stay
  std::uint64_t told = 0;     // of so many that were given up
  std::uint64_t in_vain = 0;  // bytes that were refused
  bool more = false;          // some that stay were not refused for their own sake

  void leave(const HintRow& row) {
    const WallTime since = hint_since(row.value);
    ++left.hints;
    left.bytes += row.key.size() + row.value.size();
    left.oldest = left.oldest == 0 ? since : std::min(left.oldest, since);
  }
};

HintSender::HintSender(Parts parts) : Worker("hint_sender", parts.loop), parts_(parts) {}

void HintSender::pause(std::optional<NodeId> target, bool paused) {
  if (!target) {
    all_paused_ = paused;
    others_.clear();
  } else if (paused == all_paused_) {
    others_.erase(*target);
  } else {
    others_.insert(*target);
  }
  wake();
}

Task<WorkerStep> HintSender::step() {
  if (!counted_) {
    const Status counted = co_await parts_.store.count();
    if (!counted) co_return WorkerStep::of(counted, backoff_most);
    counted_ = true;
  }
  const Status made_room = co_await parts_.store.make_room(parts_.metadata.view());
  WorkerStep worst =
      made_room ? WorkerStep::idle(look_again) : WorkerStep::of(made_room, look_again);
  for (const auto& [target, tally] : parts_.store.tallies()) {
    if (due(target, tally)) {
      rounds_[target].running = true;
      spawn(bring(target));
    }
    if (tally.hints == 0) continue;
    if (WorkerStep one = outcome(target); *one.state > *worst.state) worst = std::move(one);
  }
  co_return worst;
}

WorkerStep HintSender::outcome(NodeId target) const {
  if (paused(target)) return WorkerStep::paused("until ouro hints resume", look_again);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const cluster::Node* const node = view->node(target);
  const std::string name = node != nullptr ? node->name : "a removed node";
  if (node != nullptr && !parts_.loop.peers().reachable(target))
    return WorkerStep::waiting(name + " is unreachable", look_again);
  const Rounds& rounds = rounds_.at(target);
  // A round that outlasts the timeout is delivering, however the previous one has ended.
  const bool delivers =
      rounds.running && parts_.loop.clock().now() - rounds.since > 2 * answer_within;
  if (rounds.last_error.empty() || delivers) return WorkerStep::progress(look_again);
  return WorkerStep::failed("hints for " + name + ": " + rounds.last_error, look_again);
}

bool HintSender::due(NodeId target, const HintStore::Tally& tally) {
  Rounds& rounds = rounds_[target];
  const Instant now = parts_.loop.clock().now();
  const bool there = parts_.loop.peers().reachable(target);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  // It may be back with a disk that was mended; and a node that leaves must be rid of them.
  if (!there || !view->stays(parts_.self)) rounds.next = std::min(rounds.next, now + backoff_most);
  const bool something = tally.hints > 0 || parts_.store.dropped(target) > 0;
  if (!something || rounds.running || stopped(target) || now < rounds.next) return false;
  if (there) return true;
  if (tally.hints == 0) return false;
  if (view->node(target) == nullptr || !view->stays(parts_.self)) return true;
  // Hints go to the owners if their target has no arcs, or if they may not stay here (R20).
  if (!view->is_in_ring(*view->node(target)) || view->parts().leftovers.contains(parts_.self))
    return true;
  const HintTimes limit = times();
  return tally.oldest + limit.age_max < limit.now && now >= rounds.since + between_old;
}

Task<void> HintSender::bring(NodeId target) {
  Clock& clock = parts_.loop.clock();
  Rounds& rounds = rounds_[target];
  const std::uint64_t number = ++rounds.begun;
  rounds.since = clock.now();
  rounds.moved = 0;
  Round round{target, {}};
  round.left.changes = parts_.store.tallies().at(target).changes;
  Status status = co_await tell_of_dropped(round);
  if (status) status = co_await bring_all(round);
  if (status) {
    parts_.store.settle(target, round.left);
    if (round.left.hints == 0) rounds.clean = number;
    if (!round.more) parts_.store.told(target, round.told);
  }
  const bool well = (status && round.left.hints == 0) || stopped(target);
  rounds.backoff = well ? Duration() : std::clamp(rounds.backoff * 2, backoff_least, backoff_most);
  const Duration pause = std::chrono::seconds(round.in_vain / sent_in_vain);
  rounds.next = clock.now() + std::max(rounds.backoff, std::min(pause, pause_most));
  const Status& why = status ? round.refused : status;
  rounds.last_error = why || stopped(target) ? std::string() : why.error().message;
  rounds.running = false;
  wake();
}

// Else it would wait for them while others come. Each round says so again, for the target may have
// been away since.
Task<Status> HintSender::tell_of_dropped(Round& round) {
  const std::uint64_t dropped = parts_.store.dropped(round.target);
  if (dropped == 0 || !parts_.loop.peers().reachable(round.target)) co_return Status();
  const BulkCall bulk{round.target, PeerLane::bulk, answer_within, [this] { return closing(); }};
  const HintControl order{HintControl::Verb::dropped, round.target};
  Status heard = co_await call(parts_.loop.peers(), parts_.loop.clock(), bulk, order);
  if (!heard) co_return heard;
  round.told = dropped;
  co_return Status();
}

Task<Status> HintSender::bring_all(Round& round) {
  Clock& clock = parts_.loop.clock();
  std::string next = hint_prefix(round.target);
  std::size_t delivery_bytes = delivery_bytes_min;
  while (true) {
    Result<HintPage> page = co_await parts_.reader.page(round.target, std::move(next), read_bytes,
                                                        parts_.metadata.view());
    if (!page) co_return page.error();
    if (page->rows.empty()) co_return Status();
    next = std::move(page->next);
    std::vector<HintRow> rows = std::move(page->rows);
    std::vector<HintRow> batch;
    std::size_t bytes = 0;
    for (std::size_t i = 0; i < rows.size(); ++i) {
      bytes += size_of(rows[i]) + Governor::item_cost;
      batch.push_back(std::move(rows[i]));
      if (bytes < delivery_bytes && i + 1 < rows.size()) continue;
      if (stopped(round.target)) co_return Error{ErrorCode::closed, "hint delivery was stopped"};
      const Instant began = clock.now();
      const Status brought = co_await bring_batch(round, std::move(batch));
      batch.clear();
      bytes = 0;
      // Paid behind it: what had come another way was less work, and only the answer tells.
      rounds_[round.target].moved += round.owed;
      co_await parts_.governor.admit(std::exchange(round.owed, 0));
      // Where all stay there was nothing to wait for, and clients' requests must get in between.
      co_await sleep_until(clock, clock.now());
      if (!brought) co_return brought;
      const bool quick = clock.now() - began < quick_delivery;
      delivery_bytes = std::clamp(quick ? delivery_bytes * 2 : delivery_bytes / 2,
                                  delivery_bytes_min, delivery_bytes_max);
    }
  }
}

// Rows of one arc lie together and go the same way.
Task<Status> HintSender::bring_batch(Round& round, std::vector<HintRow> rows) {
  std::vector<HintRow> part;
  HintRoute way;
  for (HintRow& row : rows) {
    HintRoute next = route(row);
    if (!part.empty() && next != way) {
      const Status brought = co_await bring_part(round, way, std::move(part));
      if (!brought) co_return brought;
      part.clear();
    }
    way = std::move(next);
    part.push_back(std::move(row));
  }
  if (part.empty()) co_return Status();
  co_return co_await bring_part(round, std::move(way), std::move(part));
}

Task<Status> HintSender::bring_part(Round& round, HintRoute route, std::vector<HintRow> rows) {
  for (const HintRow& row : rows) round.owed += size_of(row);
  if (route.pull) co_return co_await bring_references(round, *route.pull, std::move(rows));
  if (route.past) {
    const Result<std::uint64_t> erased = co_await parts_.store.erase(round.target, rows);
    co_return erased ? Status() : erased.error();
  }
  std::vector<std::size_t> takers(rows.size());
  Deliveries last(rows.size());
  for (const NodeId node : route.to) {
    last = co_await deliver(node, rows);
    for (std::size_t i = 0; i < rows.size(); ++i) {
      if (is_known(last[i]))
        last[i] = Status();
      else
        round.owed += Governor::item_cost;
      takers[i] += last[i].has_value();
    }
    const bool all_taken = std::ranges::find(takers, std::size_t{0}) == takers.end();
    if (!route.all && all_taken) break;
  }
  std::vector<HintRow> done, hopeless, left;
  bool none_now = true;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const bool taken = route.to.empty() ? route.given_up : takers[i] >= route.needed;
    const bool damaged = !taken && !last[i] && last[i].error().code == ErrorCode::corruption;
    if (!taken && !damaged && !last[i]) round.refused = last[i];
    none_now = none_now && !taken && !last[i] && refuses_all(last[i].error().code);
    if (!taken && !damaged) {
      round.more = round.more || last[i] || refuses_all(last[i].error().code);
      if (!last[i] && !refuses_all(last[i].error().code)) round.in_vain += size_of(rows[i]);
      left.push_back(std::move(rows[i]));
    }
    if (taken) done.push_back(std::move(rows[i]));
    if (damaged) hopeless.push_back(std::move(rows[i]));
  }
  if (!left.empty() && !parts_.metadata.view()->stays(parts_.self)) co_await pass_on(left, done);
  for (const HintRow& row : left) round.leave(row);
  if (!done.empty()) {
    Task<Status> removing = route.given_up ? parts_.store.drop(round.target, done, HintDrop::old)
                                           : parts_.store.remove(round.target, done);
    const Status removed = co_await std::move(removing);
    if (!removed) co_return removed;
  }
  if (!hopeless.empty()) {
    const Status removed = co_await parts_.store.drop(round.target, hopeless, HintDrop::damaged);
    if (!removed) co_return removed;
  }
  // Where nothing gets through there is no use in going on now. What is refused for its own sake
  // does not hold up what lies behind it.
  if (none_now) co_return round.refused;
  co_return Status();
}

// The rows were read after their writes, so a complete pull (R13) has brought those.
Task<Status> HintSender::bring_references(Round& round, ArcId arc, std::vector<HintRow> rows) {
  const BulkCall bulk{round.target, PeerLane::bulk, answer_within, [this] { return closing(); }};
  PullOrder order;
  order.arc = arc;
  order.epoch = parts_.metadata.view()->changed_at(arc.arc);
  Status pulled;
  // A stream also copies the dot log, so a delta round comes first.
  for (const bool may_stream : {false, true}) {
    order.may_stream = may_stream;
    pulled = co_await call(parts_.loop.peers(), parts_.loop.clock(), bulk, order);
    if (pulled) co_return co_await parts_.store.remove(round.target, rows);
    if (pulled.error().code != ErrorCode::busy) break;
  }
  for (const HintRow& row : rows) round.leave(row);
  round.more = round.more || refuses_all(pulled.error().code);
  // Usually the target is pulling this arc from another owner.
  if (pulled.error().code == ErrorCode::busy) co_return Status();
  round.refused = pulled;
  co_return refuses_all(pulled.error().code) ? pulled : Status();
}

// This node leaves, and may not keep what nobody takes now.
Task<void> HintSender::pass_on(std::vector<HintRow>& left, std::vector<HintRow>& done) {
  std::vector<Status> kept(left.size(), Error{ErrorCode::unreachable, "no other holder"});
  std::vector<Task<void>> passing;
  for (std::size_t i = 0; i < left.size(); ++i) passing.push_back(pass_on_row(left[i], kept[i]));
  co_await when_all(parts_.loop.clock(), std::move(passing));
  std::vector<HintRow> stay;
  for (std::size_t i = 0; i < left.size(); ++i)
    (kept[i] ? done : stay).push_back(std::move(left[i]));
  left = std::move(stay);
}

Task<void> HintSender::pass_on_row(const HintRow& row, Status& kept) {
  const Result<Hint> hint = decode_hint(row.key, row.value);
  const Result<HintKey> key = parse_hint_key(row.key);
  if (!hint || !key || key->form == HintForm::reference) co_return;
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const KeepOrder order{view->epoch(), *hint};
  std::size_t attempts = 0;
  for (const NodeId node : other_keepers(*view, *key, parts_.self)) {
    if (!parts_.loop.peers().reachable(node)) continue;
    if (kept || ++attempts > pass_on_attempts || closing()) break;
    const BulkCall bulk{node, PeerLane::bulk, pass_on_timeout, [this] { return closing(); }};
    kept = co_await call(parts_.loop.peers(), parts_.loop.clock(), bulk, order);
  }
}

Task<Deliveries> HintSender::deliver(NodeId to, std::vector<HintRow> rows) {
  const std::size_t count = rows.size();
  const Duration timeout = delivery_timeout(rows);
  const Instant deadline = parts_.loop.clock().now() + timeout;
  DeliverOrder order{parts_.metadata.view()->epoch(), std::move(rows)};
  if (to == parts_.self) co_return co_await parts_.receiver.take(std::move(order), deadline);
  const BulkCall bulk{to, PeerLane::bulk, timeout, [this] { return closing(); }};
  Result<Deliveries> response =
      co_await call(parts_.loop.peers(), parts_.loop.clock(), bulk, order);
  co_return status_per_row(std::move(response), count);
}

HintRoute HintSender::route(const HintRow& row) const {
  Result<HintKey> key = parse_hint_key(row.key);
  if (!key) return {};
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const unsigned written_for = key->n;
  if (const Result<DataKey> data_key = parse_data_key(hint_data_key(row.value))) {
    HintRoute nowhere;
    nowhere.past = view->is_past(data_key->bucket, data_key->generation);
    if (nowhere.past) return nowhere;
    key->n = present_arc(*view, *key, hint_data_key(row.value)).n;
  }
  const auto reachable = [this](NodeId node) { return parts_.loop.peers().reachable(node); };
  const WallTime latest = hint_summary(row.value).latest;
  if (key->form == HintForm::reference)
    return route_reference(*view, *key, latest, times(), parts_.self, reachable);
  const cluster::Replicas owners = view->replicas(view->arc_of(key->token), key->n);
  const bool keeps =
      view->stays(parts_.self) && view->is_assigned(parts_.self, view->arc_of(key->token), key->n);
  // Who leaves waits for no target that is away: a majority of the owners does as well.
  const bool to_all = key->n != written_for || hint_owners(row.value) != owners_name(owners) ||
                      (!keeps && !reachable(key->target));
  return route_hint(*view, *key, latest, times(), parts_.self, reachable, to_all);
}

HintTimes HintSender::times() const {
  const auto age = std::chrono::duration_cast<std::chrono::microseconds>(parts_.store.limits().age);
  return {parts_.loop.clock().wall(), static_cast<WallTime>(age.count())};
}

Task<Status> HintSender::sync(NodeId target, Instant deadline, std::stop_token stop) {
  Clock& clock = parts_.loop.clock();
  const std::uint64_t needed = rounds_[target].begun + 1;
  rounds_[target].next = Instant();
  wake();
  while (rounds_[target].clean < needed) {
    const auto tally = parts_.store.tallies().find(target);
    if (parts_.store.counted() &&
        (tally == parts_.store.tallies().end() || tally->second.hints == 0))
      break;
    if (clock.now() >= deadline || closing() || stop.stop_requested()) {
      const std::string& why = rounds_[target].last_error;
      const std::uint64_t hints = tally == parts_.store.tallies().end() ? 0 : tally->second.hints;
      co_return Error{
          ErrorCode::timeout,
          std::to_string(hints) + (hints == 1 ? " hint is" : " hints are") + " pending: " +
              (why.empty() ? "it is down, or delivery is paused or still running" : why)};
    }
    co_await sleep_until(clock, clock.now() + check_again);
  }
  co_return Status();
}

HintReport HintSender::report() const {
  HintReport report;
  const Statistics& statistics = parts_.store.statistics();
  report.stored_total = statistics.hints_stored.value();
  report.delivered_total = statistics.hints_delivered.value();
  for (const HintDrop why : {HintDrop::full, HintDrop::old, HintDrop::damaged})
    report.dropped_total += statistics.hints_dropped[why].value();
  report.paused = all_paused_;
  std::set<NodeId> listed = others_;
  for (const auto& [target, tally] : parts_.store.tallies())
    if (tally.hints > 0) listed.insert(target);
  for (const NodeId target : listed) {
    HintTarget one;
    one.target = target;
    if (const auto tally = parts_.store.tallies().find(target);
        tally != parts_.store.tallies().end()) {
      one.hints = tally->second.hints;
      one.bytes = tally->second.bytes;
      one.oldest = tally->second.oldest;
    }
    if (const auto at = rounds_.find(target); at != rounds_.end()) {
      const Rounds& rounds = at->second;
      const std::chrono::duration<double> time = parts_.loop.clock().now() - rounds.since;
      if (rounds.running) one.state = HintState::delivering;
      if (rounds.running && time.count() > 0)
        one.bytes_per_second =
            static_cast<std::uint64_t>(static_cast<double>(rounds.moved) / time.count());
      one.last_error = rounds.last_error;
    }
    if (paused(target)) one.state = HintState::paused;
    report.targets.push_back(std::move(one));
  }
  return report;
}

}  // namespace ouro::kv
