#include "kv/maintenance/name_closer.hpp"

#include "cluster/state/names.hpp"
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
    : parts_(std::move(parts)),
      limits_(limits),
      timer_(parts_.loop.clock().make_timer()),
      nursery_(parts_.loop.executor(), parts_.loop.clock()) {}

void NameCloser::start() { nursery_.spawn(run()); }

Task<void> NameCloser::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

Task<void> NameCloser::run() {
  while (!closing_) {
    co_await timer_->wait_until(parts_.loop.clock().now() + limits_.interval);
    if (!closing_) co_await look();
  }
}

Task<void> NameCloser::look() {
  std::shared_ptr<const cluster::State> state = parts_.administration.state();
  Names names = oldest_names(*state, limits_.kept, limits_.at_once);
  const bool begun = !closed_names(*state).empty();  // perhaps by a leader that is gone
  if (!begun && names.empty()) co_return;
  const raft::GroupStatus group = co_await parts_.administration.group();
  if (group.role != raft::Role::leader) co_return;
  if (!begun) {
    if (state->change) co_return;
    std::optional<Names> free = co_await unused(std::move(names));
    if (!free || free->empty() || closing_) co_return;
    cluster::CommandBody close = cluster::CloseNames{std::move(*free)};
    const bool closed = co_await propose(std::move(close));
    if (!closed) co_return;
  }
  co_await forget();
}

// Whatever the members say, no name stays closed.
Task<void> NameCloser::forget() {
  const std::shared_ptr<const cluster::State> state = parts_.administration.state();
  const Epoch closed = std::ranges::max(state->changed_at);
  const std::optional<Names> first = co_await unused(closed_names(*state));
  // A hint may have come to a member that had already answered.
  const std::optional<Names> second = co_await unused(closed_names(*state));
  cluster::ForgetNames forget{closed, {}};
  if (first && second && *first == *second) forget.names = *second;
  const bool some = !forget.names.empty();
  cluster::CommandBody told = std::move(forget);
  const bool forgotten = co_await propose(std::move(told));
  if (forgotten || !some) co_return;
  cluster::CommandBody open_again = cluster::ForgetNames{closed, {}};
  co_await propose(std::move(open_again));
}

/// Those of which no member has anything; none if a member does not know, or does not answer.
Task<std::optional<NameCloser::Names>> NameCloser::unused(Names names) {
  const std::shared_ptr<const cluster::State> state = parts_.administration.state();
  if (!all_are_there(*state)) co_return std::nullopt;
  const OldNamesOrder order{state->epoch, state->next_generation - 1, names};
  for (const auto& [node, member] : state->members) {
    const Result<OldNames> answer = co_await ask(node, encode(order));
    if (!answer || !answer->swept || closing_) co_return std::nullopt;
    std::erase_if(names, [&](const std::string& name) {
      return std::ranges::binary_search(answer->used, name);
    });
  }
  co_return names;
}

bool NameCloser::all_are_there(const cluster::State& state) const {
  return std::ranges::all_of(state.members, [&](const auto& entry) {
    const auto& [node, member] = entry;
    return !member.lost && (node == parts_.node || parts_.loop.peers().reachable(node));
  });
}

Task<Result<OldNames>> NameCloser::ask(NodeId node, Message request) {
  const Instant deadline = parts_.loop.clock().now() + names_within;
  if (node == parts_.node) {
    const Message own = co_await parts_.self.answer(node, std::move(request), deadline);
    co_return decode_old_names_reply(own);
  }
  const Result<Message> reply =
      co_await parts_.loop.peers().call(node, PeerLane::bulk, std::move(request), deadline);
  if (!reply) co_return reply.error();
  co_return decode_old_names_reply(*reply);
}

Task<bool> NameCloser::propose(cluster::CommandBody body) {
  const Instant deadline = parts_.loop.clock().now() + proposal_time;
  const auto carried_out =
      co_await parts_.administration.carry_out(std::move(body), "the cluster itself", deadline);
  co_return carried_out.has_value();
}

}  // namespace ouro::kv
