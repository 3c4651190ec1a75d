#include "kv/maintenance/name_closer.hpp"

#include "cluster/state/names.hpp"
#include "kv/maintenance/agreement_poll.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration names_within = 20s;
constexpr Duration proposal_time = 5s;

}  // namespace

std::vector<std::string> oldest_names(const cluster::State& state, std::size_t kept,
                                      std::size_t at_once) {
  std::vector<std::pair<std::uint64_t, std::string>> dropped;
  for (const auto& [name, bucket] : state.buckets)
    if (bucket.dropped) dropped.emplace_back(bucket.properties.generation, name);
  std::vector<std::string> names;
  if (dropped.size() <= kept) return names;
  std::ranges::sort(dropped);
  dropped.resize(std::min(at_once, dropped.size() - kept));
  for (auto& [generation, name] : dropped) names.push_back(std::move(name));
  std::ranges::sort(names);
  return names;
}

NameCloser::NameCloser(BootCloser::Parts parts, Limits limits)
    : Worker("name_closer", parts.loop, limits.interval),
      parts_(std::move(parts)),
      limits_(limits) {}

Task<WorkerStep> NameCloser::step() {
  const Status closed = co_await close_names();
  co_return WorkerStep::of(closed, limits_.interval);
}

Task<Status> NameCloser::close_names() {
  std::shared_ptr<const cluster::State> state = parts_.administration.state();
  Names names = oldest_names(*state, limits_.kept, limits_.at_once);
  const bool begun = !closed_names(*state).empty();  // perhaps by a leader that is gone
  if (!begun && names.empty()) co_return Status();
  const raft::GroupStatus group = co_await parts_.administration.group();
  if (group.role != raft::Role::leader) co_return Status();
  if (!begun) {
    if (state->change) co_return Error{ErrorCode::busy, "a topology change is running"};
    Result<Names> free = co_await unused(std::move(names));
    if (!free) co_return free.error();
    if (free->empty() || closing()) co_return Status();
    cluster::CommandBody close = cluster::CloseNames{std::move(*free)};
    const Status closed = co_await propose(std::move(close));
    if (!closed) co_return closed;
  }
  co_return co_await forget();
}

// Whatever the members say, no name stays closed.
Task<Status> NameCloser::forget() {
  const std::shared_ptr<const cluster::State> state = parts_.administration.state();
  const Epoch closed = std::ranges::max(state->changed_at);
  const Result<Names> first = co_await unused(closed_names(*state));
  // A hint may have come to a member that had already answered.
  const Result<Names> second = co_await unused(closed_names(*state));
  cluster::ForgetNames forget{closed, {}};
  if (first && second && *first == *second) forget.names = *second;
  const bool some = !forget.names.empty();
  cluster::CommandBody told = std::move(forget);
  const Status forgotten = co_await propose(std::move(told));
  if (!first) co_return first.error();
  if (!second) co_return second.error();
  if (forgotten || !some) co_return forgotten;
  cluster::CommandBody open_again = cluster::ForgetNames{closed, {}};
  const Status opened = co_await propose(std::move(open_again));
  if (!opened) co_return opened;
  co_return forgotten;
}

/// Those of which no member has anything. Fails if a member does not know, or does not answer.
Task<Result<NameCloser::Names>> NameCloser::unused(Names names) {
  const std::shared_ptr<const cluster::State> state = parts_.administration.state();
  const Status all_up = check_all_members_up(*state, parts_.node, parts_.loop.peers());
  if (!all_up) co_return all_up.error();
  const OldNamesOrder order{state->epoch, state->next_generation - 1, names};
  for (const auto& [node, member] : state->members) {
    const Result<OldNames> answer = co_await ask(node, order);
    if (!answer) co_return Error{answer.error().code, member.name + ": " + answer.error().message};
    if (!answer->swept || closing())
      co_return Error{ErrorCode::busy, member.name + " has not swept its dropped buckets yet"};
    std::erase_if(names, [&](const std::string& name) {
      return std::ranges::binary_search(answer->used, name);
    });
  }
  co_return names;
}

Task<Result<OldNames>> NameCloser::ask(NodeId node, const OldNamesOrder& order) {
  const Instant deadline = parts_.loop.clock().now() + names_within;
  if (node == parts_.node)
    return response_to<OldNamesOrder>(parts_.self.answer(node, encode(order), deadline));
  return call(parts_.loop.peers(), node, PeerLane::bulk, order, deadline);
}

Task<Status> NameCloser::propose(cluster::CommandBody body) {
  const Instant deadline = parts_.loop.clock().now() + proposal_time;
  const auto carried_out =
      co_await parts_.administration.carry_out(std::move(body), "the cluster itself", deadline);
  if (!carried_out) co_return carried_out.error();
  co_return Status();
}

}  // namespace ouro::kv
