#include "api/admin/write_stop.hpp"

#include "api/admin/restore_conflicts.hpp"
#include "api/data/change_source.hpp"
#include "api/http/authorize.hpp"
#include "cluster/apply/apply.hpp"
#include "cluster/state/follower.hpp"
#include "cluster/state/holder_sets.hpp"
#include "kv/flow/epochs.hpp"
#include "runtime/backup_changes.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/follower_wait.hpp"
#include "strong/admin.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

namespace ouro::api {
namespace {

/// Less than the default timeout of the writes that wait meanwhile.
constexpr Duration write_stop_time = 2 * follower_poll_interval;
constexpr Duration write_stop_step_time = std::chrono::seconds(2);
constexpr Duration write_stop_poll = std::chrono::milliseconds(20);

constexpr Duration roll_call_time = std::chrono::seconds(3);

bool is_locked_whole(const cluster::State& state, const std::string& bucket) {
  return state.restore_locks.contains(bucket) &&
         cluster::lock_of_key(state.restore_locks.at(bucket), "") != nullptr;
}

/// A restore that has locked the bucket waits for the follower itself.
bool needs_write_stop(const cluster::State& state, const std::string& bucket,
                      cluster::CommandBody removal) {
  if (!state.follower || cluster::bucket(state, bucket).history_seconds == 0 ||
      is_locked_whole(state, bucket))
    return false;
  cluster::State trial = state;
  return cluster::apply(trial, {std::move(removal), {}}).has_value();
}

/// Returns the epoch, or 0 after a failure. The leader of the metadata releases abandoned holds.
Task<Epoch> change_hold(const Call& call, Epoch release) {
  const Services& with = call.services;
  // Allows for an election: a leader with an exhausted disk resigns only when a write fails.
  const Instant deadline = with.clock.now() + 2 * write_stop_step_time;
  cluster::CommandBody command = cluster::HoldBucket{call.name.bucket, release};
  auto committing = with.administration.carry_out(std::move(command), origin_of(call), deadline);
  const Result<cluster::Applied> applied = co_await std::move(committing);
  if (!applied) co_return 0;
  co_await kv::reach_epoch(with.metadata, with.clock, applied->epoch, deadline);
  co_return applied->epoch;
}

/// Nothing if nodes may still acknowledge writes, or if a shard has no leader.
Task<std::optional<FollowerWait>> drain_writes(const Call& call, Epoch hold, Instant deadline) {
  const Services& with = call.services;
  const std::string& bucket = call.name.bucket;
  const std::set<NodeId> drained =
      co_await with.strong_admin.drain(hold, with.clock.now() + write_stop_step_time);
  const auto state = with.administration.state();
  const auto has_drained = [&drained](NodeId node) { return drained.contains(node); };
  const std::shared_ptr<const cluster::LivenessView> liveness = with.administration.liveness();
  // A disk that could not store the hold cannot store writes either.
  const auto is_settled = [&](NodeId node) {
    const cluster::MemberLiveness* const member = liveness->find(node);
    return has_drained(node) || !with.reachable(node) ||
           (member != nullptr && member->is_stuck_before(hold));
  };
  if (problem_with_drain(*state, bucket, is_settled) ||
      !absent_writers(*state, *with.metadata.view(), bucket, has_drained).empty())
    co_return std::nullopt;
  if (!state->strong.contains(bucket)) co_return FollowerWait(with.clock.wall(), false);
  // The stamps of a shard can be ahead of this node's clock.
  kv::Watch watch{bucket, "", "now", deadline};
  watch.marks = watch.records = true;
  const OpenedChanges source = co_await shard_changes(with, std::move(watch));
  if (!source) co_return std::nullopt;
  const ChangeBatch batch = co_await (*source)->next(Duration());
  if (batch.problem) co_return std::nullopt;
  co_return FollowerWait(std::max(batch.clock, with.clock.wall()), true);
}

struct WriteStop {
  Epoch hold = 0;        ///< Of the HoldBucket that suspends the writes; 0 if there is none.
  bool unsaved = false;  ///< The log may lack acknowledged writes.
};

Task<WriteStop> stop_writes(const Call& call, cluster::CommandBody removal) {
  const Services& with = call.services;
  auto state = with.administration.state();
  WriteStop stop{.unsaved = needs_write_stop(*state, call.name.bucket, std::move(removal))};
  if (!stop.unsaved || cluster::seconds_since(state->follower->reported_us, with.clock.wall()) >
                           cluster::follower_lag_max)
    co_return stop;
  stop.hold = co_await change_hold(call, 0);
  // A proposal can fail and still be committed, if its leader resigns.
  if (const auto now = with.administration.state(); stop.hold == 0 &&
                                                    !state->held.contains(call.name.bucket) &&
                                                    now->held.contains(call.name.bucket))
    stop.hold = now->held.at(call.name.bucket);
  const Instant deadline = with.clock.now() + write_stop_time;
  // If nothing can be confirmed, the follower still gets the time to read what it can.
  std::optional<FollowerWait> wait;
  if (stop.hold != 0) wait = co_await drain_writes(call, stop.hold, deadline);
  while (stop.unsaved && with.clock.now() < deadline) {
    co_await sleep_until(with.clock, with.clock.now() + write_stop_poll);
    state = with.administration.state();
    const cluster::FollowedBucket* const saved = cluster::followed_bucket(*state, call.name.bucket);
    if (wait && saved != nullptr && saved->earliest_us != 0)
      stop.unsaved = !wait->is_over(saved->latest_us);
  }
  co_return stop;
}

}  // namespace

Task<std::optional<Problem>> problem_with_silent_quorum(const Call& call) {
  const Services& with = call.services;
  const std::string& bucket = call.name.bucket;
  const auto state = with.administration.state();
  // A restore has made this decision when it took the lock.
  if (state->strong.contains(bucket) || is_locked_whole(*state, bucket)) co_return std::nullopt;
  // The failure detector lags, so the nodes are asked.
  const std::set<NodeId> answered =
      co_await with.strong_admin.drain(0, with.clock.now() + roll_call_time);
  const auto is_present = [&](NodeId node) {
    return node == with.self || (answered.contains(node) && with.reachable(node));
  };
  std::set<NodeId> silent;
  for (const auto& [id, member] : state->members)
    if (!member.lost && !is_present(id)) silent.insert(id);
  const auto view = with.metadata.view();
  if (!cluster::can_acknowledge_alone(*view, bucket, silent) &&
      !cluster::can_read_alone(*view, bucket, silent))
    co_return std::nullopt;
  co_return Problem(
      409, "busy",
      fmt::format("nothing was deleted, because nodes that do not answer ({}) could still serve "
                  "bucket {}, and the writes that they accept would be lost: reconnect them, "
                  "declare them lost, or if they are down pass --ignore-unreachable "
                  "(ignore_unreachable=1)",
                  fmt::join(absent_holders(*state, bucket, is_present), ", "), bucket));
}

Task<Status> remove_when_saved(const Call& call, Removal removal,
                               std::vector<std::string>& warnings) {
  const WriteStop stop = co_await stop_writes(call, std::move(removal.command));
  const std::string unconfirmed =
      "the backup follower has not confirmed the last writes of bucket " + call.name.bucket;
  Status removed = Error{ErrorCode::busy,
                         "nothing was deleted, because " + unconfirmed +
                             ": let it catch up, or pass --discard-unsaved (discard_unsaved=1)"};
  if (!stop.unsaved || removal.discards_unsaved) removed = co_await removal.carry_out();
  const auto state = call.services.administration.state();
  const auto held = state->held.find(call.name.bucket);
  const bool expired = stop.hold != 0 && (held == state->held.end() || held->second != stop.hold);
  if (stop.unsaved || expired)
    warnings.push_back(unconfirmed +
                       ", so its log may lack them; ouro backup list shows the restorable times");
  if (stop.hold != 0) co_await change_hold(call, stop.hold);
  co_return removed;
}

}  // namespace ouro::api
