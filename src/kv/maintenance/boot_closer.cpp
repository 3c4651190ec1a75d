#include "kv/maintenance/boot_closer.hpp"

#include "kv/maintenance/agreement_poll.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <map>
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
    : parts_(std::move(parts)),
      timer_(parts_.loop.clock().make_timer()),
      nursery_(parts_.loop.executor(), parts_.loop.clock()) {}

void BootCloser::start() { nursery_.spawn(run()); }

Task<void> BootCloser::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

Task<void> BootCloser::run() {
  while (!closing_) {
    co_await timer_->wait_until(parts_.loop.clock().now() + parts_.limits.interval);
    if (!closing_) co_await look();
  }
}

Task<void> BootCloser::look() {
  const std::shared_ptr<const cluster::State> state = parts_.administration.state();
  if (!is_time(*state) || !co_await leads()) co_return;
  if (!sealed_anew(*state)) {
    cluster::CommandBody seal = cluster::SealBoots();
    co_await propose(std::move(seal));
    co_return;
  }
  const auto first = co_await agreed(state);
  if (!first || closing_) co_return;
  // A hint may have come to an owner that had already answered.
  auto second = co_await agreed(state);
  if (!second || *first != *second || closing_) co_return;
  std::vector<cluster::CloseBoots> parts =
      closing_commands(state->closing.sealed, std::move(*second));
  for (cluster::CloseBoots& part : parts) {
    cluster::CommandBody told = std::move(part);
    const bool taken = co_await propose(std::move(told));
    if (!taken) co_return;
  }
}

bool BootCloser::is_time(const cluster::State& state) {
  const Instant now = parts_.loop.clock().now();
  if (std::exchange(epoch_, state.epoch) != state.epoch) since_ = now;
  if (std::exchange(closed_at_, state.closing.closed.at) != state.closing.closed.at)
    watches_until_ = now + parts_.limits.watched_interval;
  if (state.change || !has_unclosed_boots(state)) return false;
  if (now < watches_until_ && has_watched_bucket(*parts_.metadata.view())) return false;
  if (!sealed_anew(state) && now - since_ < parts_.limits.calm) return false;
  return std::ranges::all_of(state.members, [&](const auto& entry) {
    const auto& [node, member] = entry;
    return !member.lost && (node == parts_.node || parts_.loop.peers().reachable(node));
  });
}

Task<bool> BootCloser::leads() {
  const raft::GroupStatus group = co_await parts_.administration.group();
  co_return group.role == raft::Role::leader;
}

Task<std::optional<std::vector<cluster::ArcDigest>>> BootCloser::agreed(
    std::shared_ptr<const cluster::State> state) {
  const AgreeOrder order{state->closing.sealed, dots_of(state->closing.sealing)};
  const AgreementPoll poll{parts_.loop, parts_.self, parts_.node, closing_};
  const std::optional<Agreements> answers = co_await poll.run(state, order);
  if (!answers) co_return std::nullopt;
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  std::vector<cluster::ArcDigest> digests;
  for (ring::Arc arc = 0; arc < state->arc_count(); ++arc) {
    for (const unsigned n : view->families()) {
      const ArcId id{arc, n, state->arc_count()};
      const auto word = agreed_hash(id, view->replicas(arc, n).reads, *answers);
      if (!word) co_return std::nullopt;
      digests.push_back({arc, id.n, *word});
    }
  }
  co_return digests;
}

// False: refused or not known; the next look sees what became of it.
Task<bool> BootCloser::propose(cluster::CommandBody body) {
  const Instant deadline = parts_.loop.clock().now() + proposal_time;
  const auto carried_out =
      co_await parts_.administration.carry_out(std::move(body), "the cluster itself", deadline);
  co_return carried_out.has_value();
}

}  // namespace ouro::kv
