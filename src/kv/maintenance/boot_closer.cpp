#include "kv/maintenance/boot_closer.hpp"

#include "kv/maintenance/agreement_poll.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration proposal_time = 5s;
/// Some 400 KiB. An arc's are never parted.
constexpr std::size_t digests_in_command = 32'768;

bool sealed_anew(const cluster::State& state) {
  return state.closing.sealed != 0 && std::ranges::all_of(state.changed_at, [&](Epoch epoch) {
           return epoch <= state.closing.sealed;
         });
}

bool has_watched_bucket(const cluster::View& view) {
  return std::ranges::any_of(view.families(),
                             [&](unsigned family) { return view.watches(family); });
}

Duration longest_eventual_history(const cluster::View& view) {
  std::uint64_t seconds = 0;
  for (const auto& [name, bucket] : view.bucket_classes())
    if (bucket.conflicts != cluster::Conflicts::strong)
      seconds = std::max(seconds, bucket.history_seconds);
  return std::chrono::seconds(seconds);
}

/// By the audit trail, which outlasts restarts. If the closing has left it, its oldest entry
/// counts. A wrong clock can make cursors too old early, but hides no change.
bool last_closing_is_older(const cluster::State& state, Duration age, WallTime wall) {
  const auto entry = std::ranges::lower_bound(state.audit, state.closing.closed.at, {},
                                              &cluster::AuditEntry::epoch);
  return entry != state.audit.end() &&
         entry->origin.wall_us + static_cast<WallTime>(age / 1us) <= wall;
}

}  // namespace

std::vector<cluster::CloseBoots> closing_commands(Epoch sealed,
                                                  std::vector<cluster::ArcDigest> digests) {
  std::vector<cluster::CloseBoots> commands;
  for (const cluster::ArcDigest& digest : digests) {
    const bool full = commands.empty() || commands.back().digests.size() >= digests_in_command;
    if (full && (commands.empty() || commands.back().digests.back().arc != digest.arc))
      commands.push_back({sealed, {}});
    commands.back().digests.push_back(digest);
  }
  return commands;
}

BootCloser::BootCloser(Parts parts)
    : Worker("boot_closer", parts.loop, parts.limits.interval), parts_(std::move(parts)) {}

Task<WorkerStep> BootCloser::step() {
  const Status closed = co_await close_boots();
  co_return WorkerStep::of(closed, parts_.limits.interval);
}

Task<Status> BootCloser::close_boots() {
  const std::shared_ptr<const cluster::State> state = parts_.administration.state();
  if (!is_time(*state)) co_return Status();
  if (state->change) co_return Error{ErrorCode::busy, "a topology change is running"};
  const Status all_up = check_all_members_up(*state, parts_.node, parts_.loop.peers());
  if (!all_up) co_return all_up;
  const bool is_leader = co_await leads();
  if (!is_leader) co_return Status();
  if (!sealed_anew(*state)) {
    cluster::CommandBody seal = cluster::SealBoots();
    co_return co_await propose(std::move(seal));
  }
  const auto first = co_await agreed(state);
  if (!first) co_return first.error();
  // A hint may have come to an owner that had already answered.
  auto second = co_await agreed(state);
  if (!second) co_return second.error();
  if (*first != *second) co_return Error{ErrorCode::busy, "writes of ended boots still arrive"};
  std::vector<cluster::CloseBoots> parts =
      closing_commands(state->closing.sealed, std::move(*second));
  for (cluster::CloseBoots& part : parts) {
    cluster::CommandBody told = std::move(part);
    const Status taken = co_await propose(std::move(told));
    if (!taken) co_return taken;
  }
  co_return Status();
}

bool BootCloser::is_time(const cluster::State& state) {
  const Instant now = parts_.loop.clock().now();
  if (std::exchange(epoch_, state.epoch) != state.epoch) since_ = now;
  if (std::exchange(closed_at_, state.closing.closed.at) != state.closing.closed.at)
    closing_seen_ = now;
  if (!has_unclosed_boots(state)) return false;
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const Duration history = longest_eventual_history(*view);
  Duration pause = parts_.limits.watched_interval;
  if (!last_closing_is_older(state, history, parts_.loop.clock().wall()))
    pause = std::max(pause, history);
  if (closing_seen_ && now < *closing_seen_ + pause && has_watched_bucket(*view)) return false;
  return sealed_anew(state) || now - since_ >= parts_.limits.calm;
}

Task<bool> BootCloser::leads() {
  const raft::GroupStatus group = co_await parts_.administration.group();
  co_return group.role == raft::Role::leader;
}

Task<Result<std::vector<cluster::ArcDigest>>> BootCloser::agreed(
    std::shared_ptr<const cluster::State> state) {
  const AgreeOrder order{state->closing.sealed, dots_of(state->closing.sealing)};
  const AgreementPoll poll{parts_.loop, parts_.self, parts_.node, *this};
  const Result<Agreements> answers = co_await poll.run(state, order);
  if (!answers) co_return answers.error();
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  std::vector<cluster::ArcDigest> digests;
  for (ring::Arc arc = 0; arc < state->arc_count(); ++arc) {
    for (const unsigned n : view->families()) {
      const ArcId id{arc, n, state->arc_count()};
      const auto word = agreed_hash(id, view->replicas(arc, n).reads, *answers);
      if (!word)
        co_return Error{ErrorCode::busy, "the replicas of arc " + std::to_string(arc) + " differ"};
      digests.push_back({arc, id.n, *word});
    }
  }
  co_return digests;
}

// After an error, the next step sees whether the command was applied.
Task<Status> BootCloser::propose(cluster::CommandBody body) {
  const Instant deadline = parts_.loop.clock().now() + proposal_time;
  const auto carried_out =
      co_await parts_.administration.carry_out(std::move(body), "the cluster itself", deadline);
  if (!carried_out) co_return carried_out.error();
  co_return Status();
}

}  // namespace ouro::kv
