#include "kv/transfer/mover.hpp"

#include "base/check.hpp"
#include "cluster/planning/move_order.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/swim/health.hpp"
#include "engine/range_purge.hpp"
#include "engine/reserve.hpp"
#include "kv/storage/tables.hpp"
#include "kv/transfer/arc_pull.hpp"
#include "kv/transfer/drop_batch.hpp"
#include "kv/transfer/regional_mark.hpp"
#include "kv/transfer/regional_source.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration look_again = 1s;
constexpr Duration try_again = 500ms;
constexpr Duration telling_time = 5s;
/// For a source that responds and is busy. A change of plan ends the pull sooner.
constexpr Duration busy_source_time = 1h;
/// For one that has not applied the change. Its disk may be full, which waiting does not repair.
constexpr Duration lagging_source_time = 10s;
constexpr std::size_t fetches_max = 4;
/// With regions, a small arc takes only round trips. Each fetch that ends within `quick_fetch` lets
/// one more run at once. Large arcs do not, because they already fill a slow link.
constexpr std::size_t extra_fetches_max = 12;
constexpr Duration quick_fetch = 3s;
constexpr Duration witness_time = 3s;
/// A source that is there and does not answer is done without only after this, as a dead one is.
constexpr Duration silence_max = 60s;
/// An error is reported until the next attempt ends or has received this much. It is more than a
/// chunk, because a chunk is counted before it is stored.
constexpr std::uint64_t recovery_bytes = std::uint64_t{32} << 20;

/// The epoch of the metadata that `node` was last heard to have.
Epoch epoch_of(const cluster::Liveness& liveness, NodeId node) {
  const std::shared_ptr<const cluster::LivenessView> view = liveness.view();
  const cluster::MemberLiveness* const seen = view->find(node);
  return seen != nullptr ? seen->epoch : 0;
}

/// Other sick nodes are asked once, because they respond or fail promptly.
Status check_disk_responds(const cluster::Liveness& liveness, NodeId node) {
  const std::shared_ptr<const cluster::LivenessView> view = liveness.view();
  const cluster::MemberLiveness* const seen = view->find(node);
  if (seen == nullptr || (seen->health & cluster::swim::health_disk_hangs) == 0) return {};
  return Error{ErrorCode::io, "its disk hangs"};
}

}  // namespace

Mover::Mover(Parts parts)
    : Worker("arc_mover", parts.control),
      parts_(std::move(parts)),
      seeder_({parts_.metadata, parts_.liveness, parts_.control, parts_.self, parts_.homes,
               parts_.seeding}) {}

Task<void> Mover::close() {
  stop();
  co_await parts_.homes.end_transfers();
  co_await Worker::close();
}

std::vector<Transfer> Mover::transfers() const {
  std::vector<Transfer> transfers;
  for (const auto& [arc, fetch] : under_way_) {
    Transfer& transfer = transfers.emplace_back(fetch);
    for (const auto& [family, progress] : fetch.families) {
      transfer.keys += progress->keys;
      transfer.bytes += progress->bytes;
      transfer.fraction += progress->fraction / static_cast<double>(fetch.families.size());
    }
    if (seeder_.has_seeded(arc)) transfer.fraction = 1;
  }
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  for (const auto& [arc, seed] : seeder_.running()) {
    if (!state->change || under_way_.contains(arc)) continue;
    const PullProgress& progress = *seed.order.progress;
    transfers.push_back({arc,
                         state->change->arcs[arc].session,
                         {seed.order.source},
                         progress.keys,
                         progress.bytes,
                         seed.since,
                         {},
                         progress.fraction});
  }
  return transfers;
}

std::uint64_t Mover::Fetch::received() const {
  std::uint64_t total = 0;
  for (const auto& [family, progress] : families) total += progress->bytes;
  return total;
}

Task<WorkerStep> Mover::step() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const std::pair now(view->ring().arc_count(), view->youngest());
  if (std::exchange(followed_, now) != now)
    co_await parts_.homes.homes().follow(static_cast<unsigned>(std::countr_zero(now.first)));
  begin_fetches();
  if (!dropping_) spawn(drop_left());
  WorkerStep worst = WorkerStep::of(released_, look_again);
  for (const auto& [arc, transfer] : under_way_) {
    WorkerStep candidate = WorkerStep::progress(look_again);
    if (!transfer.problem.empty() &&
        transfer.received() < transfer.received_by_then + recovery_bytes) {
      if (transfer.attempt || is_transient(transfer.attempt.error().code))
        candidate = WorkerStep::waiting(transfer.problem, look_again);
      else
        candidate = WorkerStep::of(transfer.attempt, look_again);
      candidate.reason.insert(0, "arc " + std::to_string(arc) + ": ");
    }
    if (candidate.state > worst.state) worst = std::move(candidate);
  }
  co_return worst;
}

void Mover::begin_fetches() {
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  if (!state->change) {
    left_to_others_.clear();
    extra_fetches_ = 0;
    return silent_.clear();
  }
  const cluster::ArcLists lists(*state);
  for (std::uint32_t position = 0; position < state->arc_count(); ++position) {
    const ring::Arc arc = cluster::arc_in_move_order(position, state->arc_count());
    const cluster::ArcMove& move = state->change->arcs[arc];
    if (move.phase != cluster::ArcPhase::write_both) continue;
    if (under_way_.size() >= fetches_max + extra_fetches_) return;
    if (under_way_.contains(arc)) continue;
    const std::vector<NodeId> waited_for = uncovered(*state, lists, arc);
    if (std::ranges::find(waited_for, parts_.self) == waited_for.end()) continue;
    if (!is_my_turn(waited_for, lists, arc, move.session)) continue;
    if (awaits_regional_source(*state, lists, arc)) continue;
    Transfer& transfer = under_way_[arc];
    transfer.arc = arc;
    transfer.session = move.session;
    transfer.since = parts_.control.clock().now();
    spawn(fetch(arc, state->change->id, move.session));
  }
}

// One witness is mostly enough: the first that is there. The others follow if it takes long.
bool Mover::is_my_turn(const std::vector<NodeId>& waited_for, const cluster::ArcLists& lists,
                       ring::Arc arc, Epoch session) {
  const std::set<NodeId> receivers = lists.receivers(arc);
  if (receivers.contains(parts_.self)) return true;
  const std::shared_ptr<const cluster::LivenessView> liveness = parts_.liveness.view();
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const auto goes_first = [&](NodeId node) {
    const cluster::MemberLiveness* const seen = liveness->find(node);
    return node < parts_.self && !receivers.contains(node) &&
           view->same_region(node, parts_.self) &&
           (seen == nullptr ||
            cluster::node_health(seen->state, seen->health) == cluster::NodeHealth::healthy);
  };
  if (std::ranges::none_of(waited_for, goes_first)) return true;
  const Instant now = parts_.control.clock().now();
  auto& [left, since] = left_to_others_[arc];
  if (std::exchange(left, session) != session) since = now;
  return now - since >= witness_time;
}

// The arc cannot advance without that receiver, so waiting for it needs no timeout.
bool Mover::awaits_regional_source(const cluster::State& state, const cluster::ArcLists& lists,
                                   ring::Arc arc) const {
  if (!has_regions(state)) return false;
  const std::shared_ptr<const cluster::LivenessView> liveness = parts_.liveness.view();
  return std::ranges::any_of(lists.examples(), [&](unsigned family) {
    const ArcId id{arc, family, state.arc_count()};
    const auto source = regional_source(state, lists, *liveness, parts_.self, id);
    return source && !source->covered;
  });
}

Task<void> Mover::fetch(ring::Arc arc, Epoch change, Epoch session) {
  const auto goes_on = [&] {
    const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
    return !closing() && state->change && state->change->id == change &&
           state->change->arcs[arc].phase == cluster::ArcPhase::write_both &&
           state->change->arcs[arc].session == session;
  };
  Told told;
  while (goes_on()) {
    const Instant began = parts_.control.clock().now();
    Duration rest = try_again;
    const Status fetched = co_await fetch_all(arc, session, told);
    under_way_[arc].attempt = fetched;
    under_way_[arc].received_by_then = under_way_[arc].received();
    if (fetched) {
      // I6: queries must be able to use the new replica.
      const TokenRange tokens = tokens_of({arc, 0, parts_.metadata.state()->arc_count()});
      while (goes_on() && !parts_.metadata.state()->indexes.empty()) {
        const bool indexed = co_await parts_.is_indexed(tokens);
        if (indexed) break;
        under_way_[arc].problem = "waiting for this node to build its indexes";
        co_await sleep_until(parts_.control.clock(), parts_.control.clock().now() + try_again);
      }
      under_way_[arc].problem.clear();
      if (!closing()) co_await seeder_.prepare_report(arc, change, under_way_[arc].families);
      if (!closing()) co_await tell(arc, change, session);
      break;
    }
    under_way_[arc].problem = fetched.error().message;
    rest += rest_after(fetched.error(), parts_.control.clock().now() - began);
    for (; goes_on() && rest > Duration(); rest -= try_again)
      co_await sleep_until(parts_.control.clock(), parts_.control.clock().now() + try_again);
  }
  const bool widens = parts_.metadata.view()->has_regions() &&
                      parts_.control.clock().now() - under_way_[arc].since < quick_fetch;
  extra_fetches_ = widens ? std::min(extra_fetches_ + 1, extra_fetches_max) : extra_fetches_ / 2;
  under_way_.erase(arc);
  wake();
}

Task<Status> Mover::fetch_all(ring::Arc arc, Epoch session, Told& told) {
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  const cluster::ArcLists lists(*state);
  auto& progress = under_way_[arc].families;
  for (const unsigned family : lists.families())
    if (lists.fetches(parts_.self, arc, family))
      progress.try_emplace(family, std::make_shared<PullProgress>());
  std::set<NodeId> sources;
  for (const unsigned family : lists.families()) {
    if (!lists.fetches(parts_.self, arc, family)) continue;
    std::vector<NodeId> owners = lists.lists(arc, family).old_list;
    const std::vector<NodeId> receivers = lists.receivers(arc, family);
    // A witness needs what goes; what stays is safe where it is.
    if (!std::ranges::binary_search(receivers, parts_.self)) {
      const std::vector<NodeId> stay = lists.lists(arc, family).new_list;
      told[family].insert(stay.begin(), stay.end());
    }
    sources.insert(owners.begin(), owners.end());
    under_way_[arc].sources.assign(sources.begin(), sources.end());
    const ArcId id{arc, family, state->arc_count()};
    const auto nearby = regional_source(*state, lists, *parts_.liveness.view(), parts_.self, id);
    if (nearby && nearby->covered) {
      bool source_failed = false;
      const Status copied = co_await pull(id, nearby->node, session, source_failed);
      if (!copied && !source_failed) co_return copied;
    }
    OldOwners::Arc from{family, std::move(owners), parts_.self,
                        excused_owners(*state, lists.lists(arc, family), arc)};
    const Status fetched = co_await fetch_one(id, session, std::move(from), told[family]);
    if (!fetched) co_return fetched.error();
    progress.at(family)->fraction = 1;
  }
  co_return Status();
}

// From all old owners that there are: what some do not tell the others may, see OldOwners.
Task<Status> Mover::fetch_one(ArcId arc, Epoch session, OldOwners::Arc from,
                              std::set<NodeId>& told) {
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  OldOwners owners(*state, *parts_.liveness.view(), from, told);
  for (const NodeId source : owners.present()) {
    bool source_failed = false;
    const Status pulled = co_await pull(arc, source, session, source_failed);
    if (pulled) {
      owners.told(source);
      silent_.erase(source);
      told.insert(source);
    } else if (pulled.error().code == ErrorCode::stale_epoch &&
               epoch_of(parts_.liveness, source) > parts_.metadata.view()->epoch()) {
      co_return Error{ErrorCode::stale_epoch,
                      "this node has not applied the latest metadata: see ouro doctor"};
    } else if (source_failed && may_tell_later(source, pulled.error())) {
      owners.silent(source, pulled.error());
    } else if (source_failed) {
      owners.failed(source, pulled.error());
      std::string& problem = under_way_[arc.arc].problem;
      if (problem.empty()) problem = "continuing without " + owners.missing();
    } else {
      co_return pulled.error();
    }
  }
  const Status enough = owners.enough();
  if (enough || !owners.lacks_only_unreachable_regions() ||
      !cluster::ArcLists(*state).is_regional_move(arc.arc, arc.n))
    co_return enough;
  // Like a refill, the arc counts for `global` reads only after the other regions have delivered.
  co_return co_await mark_regional(parts_.db, parts_.gate, tokens_of(arc));
}

Task<Status> Mover::pull(ArcId arc, NodeId source, Epoch session, bool& source_failed) {
  PullOrder order{arc, source, session};
  order.with_archive = true;
  order.check_source = [&liveness = parts_.liveness, source] {
    return check_disk_responds(liveness, source);
  };
  if (is_sick(*parts_.liveness.view(), source) && !parts_.control.peers().reachable(source)) {
    source_failed = true;
    co_return Error{ErrorCode::unreachable, "it cannot be reached"};
  }
  order.progress = under_way_[arc.arc].families.at(arc.n);
  const auto lags = [&] { return epoch_of(parts_.liveness, source) < session; };
  while (true) {
    const bool lagged = lags();
    order.retry_time = lagged ? lagging_source_time : busy_source_time;
    const Result<Pulled> pulled = co_await parts_.homes.pull(order, &source_failed);
    check(!pulled || !pulled->stream_needed);  // R13: this node now covers the source
    if (pulled) co_return Status();
    if (pulled.error().code != ErrorCode::timeout || !lagged || lags()) co_return pulled.error();
  }
}

// Its disk may be damaged, which time does not mend. Or the road to it is bad, or it is very busy.
bool Mover::may_tell_later(NodeId source, const Error& why) {
  if (why.code != ErrorCode::timeout) return false;
  if (is_sick(*parts_.liveness.view(), source)) return false;
  const Instant now = parts_.control.clock().now();
  return now - silent_.try_emplace(source, now).first->second < silence_max;
}

Task<void> Mover::tell(ring::Arc arc, Epoch change, Epoch session) {
  cluster::Command command;
  command.body = cluster::Covered{change, session, arc, parts_.self};
  command.origin.wall_us = parts_.control.clock().wall();
  const Instant deadline = parts_.control.clock().now() + telling_time;
  // Without an answer the arc is found uncovered again, and pulled again: at once, for nothing
  // differs.
  static_cast<void>(co_await parts_.metadata.propose(std::move(command), deadline));
}

// What no list gives to this node any more.
Task<void> Mover::drop_left() {
  dropping_ = true;
  const Instant now = parts_.control.clock().now();
  std::erase_if(not_taken_, [now](const auto& arc) { return arc.second <= now; });
  const std::vector<ArcId> held = co_await parts_.homes.homes().arcs();
  for (const ArcId arc : held) {
    if (closing()) break;
    const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
    if (arc.arc_count() != view->ring().arc_count() || not_taken_.contains(arc)) continue;
    if (handed_over_.contains(arc, view->changed_at(arc.arc))) continue;
    if (seeder_.running().contains(arc.arc) || seeder_.has_seeded(arc.arc)) continue;
    if (!view->replicas(arc.arc, arc.n).contains(parts_.self)) co_await let_go(view, arc);
  }
  if (!closing()) {
    const Status dropped = co_await drop_due(held);
    if (!dropped || not_taken_.empty()) released_ = dropped;
  }
  dropping_ = false;
}

// What is refused or fails is seen again at a later look.
Task<void> Mover::let_go(std::shared_ptr<const cluster::View> view, ArcId arc) {
  const Instant began = parts_.control.clock().now();
  const Status taken = co_await parts_.homes.hand_over(view, arc);
  if (!taken) {
    released_ = taken;
    const Instant now = parts_.control.clock().now();
    not_taken_[arc] = now + try_again + rest_after(taken.error(), now - began);
    co_return;
  }
  handed_over_.add(arc, view->changed_at(arc.arc), parts_.control.clock().now());
}

Task<Status> Mover::drop_due(std::vector<ArcId> held) {
  if (handed_over_.empty()) co_return Status();
  const std::map<ArcId, Epoch> due = handed_over_.take_due(
      {parts_.control.clock().now(),
       engine::estimate_purge(parts_.db, data_table, handed_over_.ranges()),
       will_hand_over_more(held), engine::reserve_of(parts_.db).in_use, !not_taken_.empty()});
  DropBatch batch;
  for (const auto& queued : due) {
    const ArcId arc = queued.first;
    const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
    // Else it may have been this node's again meanwhile, and written to.
    if (arc.arc_count() == view->ring().arc_count() && view->changed_at(arc.arc) == queued.second)
      co_await parts_.homes.add_to(batch, arc);
  }
  co_return co_await batch.finish();
}

/// Whether one of `held` leaves this node and is not queued yet, apart from those that no owner
/// took.
bool Mover::will_hand_over_more(const std::vector<ArcId>& held) const {
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const cluster::ArcLists lists(*state);
  return std::ranges::any_of(held, [&](ArcId arc) {
    return arc.arc_count() == state->arc_count() && lists.families().contains(arc.n) &&
           !not_taken_.contains(arc) && !handed_over_.contains(arc, view->changed_at(arc.arc)) &&
           std::ranges::count(lists.lists(arc.arc, arc.n).new_list, parts_.self) == 0;
  });
}

}  // namespace ouro::kv
