#include "cluster/steward.hpp"

#include "cluster/planning/blocked_moves.hpp"
#include "cluster/planning/steward_plan.hpp"
#include "cluster/planning/voters.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/layouts.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster {
namespace {

using namespace std::chrono_literals;

constexpr Duration next_look = 200ms;
constexpr Duration look_after_news = 10ms;
constexpr Duration proposal_time = 5s;
constexpr Duration word_time = 2s;
/// A voter that looks dead or slow for less is waited for: restarts and short cuts are common.
constexpr Duration voter_grace = 30s;
/// So long a removed node is still told what happened to it.
constexpr Duration farewell = 10s;
/// Whoever holds a bucket for longer has ended half way.
constexpr Duration hold_time = 10s;
/// A learner that lacks fewer entries may vote.
constexpr raft::Index lag_max = 100;
/// A change that has not advanced for this long is reported as waiting.
constexpr Duration change_stall_time = 30s;

/// Both states have a change.
bool change_has_advanced(const State& before, const State& after) {
  if (&before == &after) return false;
  const auto same = [](const ArcMove& a, const ArcMove& b) {
    return a.phase == b.phase && a.covered == b.covered;
  };
  return before.change->id != after.change->id ||
         !std::ranges::equal(before.change->arcs, after.change->arcs, same) ||
         !std::equal(before.strong.begin(), before.strong.end(), after.strong.begin(),
                     after.strong.end());
}

// Who was removed ends at once, and who was lost is gone: both votes together may be the majority
// of the voters, and nobody could lead any more.
bool voters_remain(const State& state, const raft::Configuration& configuration) {
  const std::vector<NodeId> leaving = leaving_now(state);
  return std::ranges::none_of(state.members, [&](const auto& entry) {
    return configuration.is_voter(entry.first) &&
           (entry.second.lost || std::ranges::binary_search(leaving, entry.first));
  });
}

// The removal of a node without arcs can end before its vote has moved, so it must not gain one.
bool leaves_without_arcs(const State& state, NodeId node) {
  const Action* action = staged_action(state, node);
  if (action == nullptr) action = running_action(state, node);
  return action != nullptr && action->kind == ActionKind::leave && seat(state, node)->weight == 0;
}

}  // namespace

Steward::Steward(Parts parts)
    : Worker("topology_coordinator", parts.loop),
      parts_(parts),
      departures_({parts.sightings, parts.loop, [this] { wake(); }}) {}

Task<void> Steward::close() {
  co_await Worker::close();
  co_await departures_.close();
}

Task<WorkerStep> Steward::step() {
  outcome_ = Status();
  co_await resign_if_sick();
  if (parts_.metadata.group().status().role == raft::Role::leader && parts_.metadata.state()) {
    const Epoch seen = parts_.metadata.state()->epoch;
    co_await keep_members();
    co_await carry_on_change();
    co_await release_buckets();
    if (outcome_ && parts_.metadata.state()->change) {
      WorkerStep status = change_status();
      // A wake() during the step is lost, and receivers would idle until the next look.
      if (parts_.metadata.state()->epoch != seen) status.pause = look_after_news;
      co_return status;
    }
  }
  if (outcome_) observed_.reset();
  co_return WorkerStep::of(outcome_, next_look);
}

// Raft replaces a leader with a bad disk only once it has an entry to write.
Task<void> Steward::resign_if_sick() {
  const Instant now = parts_.loop.clock().now();
  if (!parts_.sightings.health(parts_.self, now).is_down() ||
      !parts_.metadata.state()->autopilot.enabled)
    co_return;
  const raft::GroupStatus status = parts_.metadata.group().status();
  if (status.role != raft::Role::leader) co_return;
  for (const NodeId voter : status.configuration.voters) {
    if (parts_.sightings.health(voter, now).health != NodeHealth::healthy) continue;
    const Instant deadline = parts_.loop.clock().now() + word_time;
    outcome_ = co_await parts_.metadata.group().transfer_leadership(voter, deadline);
    if (outcome_ || closing()) break;
  }
}

WorkerStep Steward::change_status() {
  const std::shared_ptr<const State> state = parts_.metadata.state();
  const Instant now = parts_.loop.clock().now();
  if (!observed_ || change_has_advanced(*observed_, *state)) advanced_at_ = now;
  observed_ = state;
  if (now - advanced_at_ < change_stall_time) return WorkerStep::progress(next_look);
  std::string reason = "the change waits for transfers or confirmations";
  for (const auto& [id, member] : state->members)
    if (!member.lost && health_of(id, now) == VoterHealth::gone)
      reason += "; " + member.name + " is unreachable";
  return WorkerStep::waiting(std::move(reason), next_look);
}

// The voters, and everybody else as learner. A node that was removed stays one for a moment, so
// that it hears of it.
Task<void> Steward::keep_members() {
  const raft::GroupStatus status = parts_.metadata.group().status();
  const bool settled = status.configuration_index <= status.commit;
  if (!settled || status.configuration.is_joint()) co_return;
  const std::shared_ptr<const State> state = parts_.metadata.state();
  const Instant now = parts_.loop.clock().now();

  const std::vector<NodeId>& voters = status.configuration.voters;
  const auto caught_up = [&](NodeId node) {
    const auto at = std::ranges::find(status.followers, node, &raft::FollowerStatus::node);
    if (at != status.followers.end() && at->forgot) return false;
    if (node == parts_.self || status.configuration.is_voter(node)) return true;
    return at != status.followers.end() && at->recently_active &&
           at->match + lag_max >= status.commit;
  };
  const auto votes = [&](NodeId node) { return std::ranges::find(voters, node) != voters.end(); };
  const std::vector<NodeId> leaving = leaving_now(*state);
  std::vector<VoterCandidate> candidates;
  for (const auto& [id, member] : state->members) {
    if (!caught_up(id)) continue;
    // Whoever waits to be let in does not decide about it, nor who is on the way out.
    if (member.lost || std::ranges::binary_search(leaving, id) ||
        (*cluster::status(*state, id) == MemberStatus::staged && !votes(id)))
      continue;
    if (!votes(id) && leaves_without_arcs(*state, id)) continue;
    if (is_out(*state, id) && running_action(*state, id) == nullptr) continue;
    VoterCandidate candidate;
    candidate.node = id;
    if (const Seat* const place = seat(*state, id)) candidate.zone = place->zone;
    candidate.region = region_of(*state, id);
    candidate.health = health_of(id, now);
    candidate.votes = votes(id);
    candidates.push_back(std::move(candidate));
  }

  raft::Members members;
  members.voters = choose_voters(std::move(candidates), state->table.first);
  std::set<NodeId> all;
  for (const auto& [id, member] : state->members) all.insert(id);
  for (const NodeId node : status.configuration.members()) {
    if (all.contains(node)) {
      gone_since_.erase(node);
    } else if (now - gone_since_.try_emplace(node, now).first->second < farewell) {
      all.insert(node);
    }
  }
  for (const NodeId node : all)
    if (!std::ranges::binary_search(members.voters, node)) members.learners.push_back(node);
  const bool same = members.voters == status.configuration.voters &&
                    members.learners == status.configuration.learners;
  if (same || members.voters.empty()) co_return;
  const auto changed =
      co_await parts_.metadata.group().change_members(std::move(members), now + proposal_time);
  if (!changed) outcome_ = changed.error();
}

VoterHealth Steward::health_of(NodeId node, Instant now) const {
  // The restarts of a node that keeps crashing do not renew its grace.
  if (const HealthAge known = parts_.sightings.health(node, now);
      known.health == NodeHealth::sick && known.is_down(voter_grace))
    return VoterHealth::degraded;
  const auto past = parts_.sightings.members().find(node);
  if (past == parts_.sightings.members().end()) return VoterHealth::healthy;
  const Sighting& seen = past->second.back();
  const bool lasts = now - seen.at >= voter_grace;
  if (seen.state != swim::State::alive) return lasts ? VoterHealth::gone : VoterHealth::away;
  return seen.degraded && lasts ? VoterHealth::degraded : VoterHealth::healthy;
}

Task<void> Steward::carry_on_change() {
  const std::shared_ptr<const State> state = parts_.metadata.state();
  if (!state->change) {
    applied_.clear();
    co_return;
  }
  if (should_roll_back(*state)) {
    CommandBody body = Abort{state->change->id};
    co_await propose(std::move(body));
    co_return;
  }
  const ArcLists lists(*state);
  std::vector<ring::Arc> finish = arcs_to_finish(*state, lists, applied_);
  const bool may_finish = !is_ending(*state->change) ||
                          (voters_remain(*state, parts_.metadata.group().status().configuration) &&
                           departures_.are_settled(*state, lists));
  if (!finish.empty() && may_finish) {
    CommandBody body = FinishArcs{state->change->id, std::move(finish)};
    co_await propose(std::move(body));
    co_return;
  }
  const auto is_gone = [this, now = parts_.loop.clock().now()](NodeId node) {
    return health_of(node, now) == VoterHealth::gone ||
           parts_.sightings.health(node, now).is_down(voter_grace);
  };
  if (may_finish && should_defer_shards(*state, unreachable_regions(*state, is_gone))) {
    CommandBody body = DeferShardMoves{state->change->id};
    co_await propose(std::move(body));
    co_return;
  }
  std::vector<ring::Arc> start = next_arcs(*state, lists);
  if (!start.empty()) {
    CommandBody body = StartArcs{state->change->id, std::move(start)};
    co_await propose(std::move(body));
  }
  ask_for_words(words_needed(*state, lists));
}

// P10: an arc that cannot finish would take the turn of one that can. In an operator's change it
// starts all the same, and its receivers report what they wait for.
std::vector<ring::Arc> Steward::next_arcs(const State& state, const ArcLists& lists) const {
  const Instant now = parts_.loop.clock().now();
  std::set<NodeId> down;
  for (const auto& [node, known] : state.members)
    if (has_automatic_change(state) && parts_.sightings.health(node, now).is_down())
      down.insert(node);
  BlockedMoves blocked(state, lists, std::move(down));
  return arcs_to_start(state, lists, arcs_per_node(state),
                       [&blocked](ring::Arc arc) { return blocked.waits(arc); });
}

Task<void> Steward::release_buckets() {
  const std::shared_ptr<const State> state = parts_.metadata.state();
  const Instant now = parts_.loop.clock().now();
  std::map<Epoch, Instant> since;
  const auto is_abandoned = [&](Epoch epoch) {
    const auto known = held_since_.find(epoch);
    since[epoch] = known != held_since_.end() ? known->second : now;
    return now - since[epoch] >= hold_time;
  };
  std::optional<CommandBody> over;
  for (const auto& [name, epoch] : state->held)
    if (is_abandoned(epoch)) over = HoldBucket{name, epoch};
  for (const auto& [name, bucket] : state->strong)
    if (bucket.phase == StrongPhase::creating && is_abandoned(bucket.since))
      over = CreateStrong{name, CreateStep::cancel, bucket.since};
  held_since_ = std::move(since);
  if (!over) co_return;
  CommandBody body = *std::move(over);
  co_await propose(std::move(body));
}

void Steward::ask_for_words(const std::map<NodeId, Epoch>& needed) {
  for (const auto& [node, epoch] : needed) {
    if (node == parts_.self) applied_[node] = parts_.metadata.state()->epoch;
    if (applied_[node] >= epoch || !asked_.insert(node).second) continue;
    spawn(ask_for_word(node, epoch));
  }
}

Task<void> Steward::ask_for_word(NodeId node, Epoch epoch) {
  const Instant deadline = parts_.loop.clock().now() + word_time;
  const Result<Epoch> applied = co_await parts_.metadata.ask_applied(node, epoch, deadline);
  asked_.erase(node);
  if (!applied) co_return;
  applied_[node] = std::max(applied_[node], *applied);
  wake();
}

Task<void> Steward::propose(CommandBody body) {
  Command command;
  command.body = std::move(body);
  command.origin.wall_us = parts_.loop.clock().wall();
  const Instant deadline = parts_.loop.clock().now() + proposal_time;
  // Refused or not known: the next look sees what became of it.
  const auto applied = co_await parts_.metadata.propose(std::move(command), deadline);
  if (!applied) outcome_ = applied.error();
}

}  // namespace ouro::cluster
