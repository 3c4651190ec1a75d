#include "cluster/takeover.hpp"

#include "cluster/call.hpp"
#include "cluster/state/command_codec.hpp"
#include "cluster/state/counter_slots.hpp"
#include "raft/quorum.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::cluster {
namespace {

/// Longer than an election.
constexpr Duration leader_timeout = std::chrono::seconds(4);
constexpr Duration survey_timeout = std::chrono::seconds(3);
/// How long a surveyed member ignores the lost nodes if no takeover follows.
constexpr Duration promise_time = std::chrono::seconds(40);

/// The commands that declare `nodes` lost; none if they are lost or removed. A change that would
/// leave only them is aborted first.
Result<std::vector<Command>> loss_commands(State state, std::vector<NodeId> nodes, WallTime now) {
  std::erase_if(nodes, [&state](NodeId node) {
    return !state.members.contains(node) || state.members.at(node).lost;
  });
  std::vector<Command> commands;
  if (nodes.empty()) return commands;
  const Command loss{ForgetLost{std::move(nodes), true}, {"a takeover of the metadata", now}};
  Result<Applied> applied = cluster::apply(state, loss);
  if (!applied && state.change) {
    const Command abort{Abort{state.change->id}, loss.origin};
    if (cluster::apply(state, abort)) applied = cluster::apply(state, loss);
    commands.push_back(abort);
  }
  if (!applied) return applied.error();
  commands.push_back(loss);
  return commands;
}

}  // namespace

Task<Result<Applied>> Takeover::run(std::set<NodeId> lost, Instant deadline) {
  const Instant soon = std::min(deadline, loop_.clock().now() + leader_timeout);
  const Status led = co_await metadata_.catch_up(soon);
  const std::shared_ptr<const State> state = metadata_.state();
  if (led) co_return Applied{.epoch = state->epoch, .what = "the metadata has a leader"};
  std::set<NodeId> survivors;
  for (const auto& [node, member] : state->members)
    if (!member.lost && !lost.contains(node)) survivors.insert(node);
  if (raft::is_majority(metadata_.group().status().configuration, survivors))
    co_return Error{ErrorCode::denied,
                    "the remaining voters are a majority of the metadata group, and can elect a "
                    "leader: start those that are down, and check their links"};
  auto best = co_await choose(survivors, SurveyRequest(), deadline);
  // If the link returned now, a survivor could commit entries that the chosen node lacks. A second
  // survey prevents that; the first one keeps an attempt that must fail from binding anyone.
  if (best) {
    deadline = std::min(deadline, loop_.clock().now() + promise_time / 2);
    const SurveyRequest binding{{survivors.begin(), survivors.end()}};
    best = co_await choose(survivors, binding, deadline);
  }
  if (!best) co_return best.error();
  const TakeoverRequest request{best->first, {lost.begin(), lost.end()}};
  const Result<Applied> applied = co_await appoint(best->second, request, deadline);
  if (!applied) co_return applied;
  const Status declared = co_await confirm_loss(request.lost, deadline);
  if (!declared) co_return declared.error();
  co_return applied;
}

Task<Result<std::pair<LogEnd, NodeId>>> Takeover::choose(std::set<NodeId> survivors,
                                                         SurveyRequest request, Instant deadline) {
  const std::shared_ptr<const State> state = metadata_.state();
  std::pair<LogEnd, NodeId> best;
  for (const NodeId node : survivors) {
    const Result<LogEnd> end = co_await survey(node, request, deadline);
    if (!end)
      co_return Error{ErrorCode::busy,
                      title(*state, node) +
                          " does not respond, and may have more recent metadata: start it, or if "
                          "it will never return, add its name to the command"};
    if (end->has_leader)
      co_return Error{ErrorCode::busy, title(*state, node) +
                                           " still has a metadata leader: check that the lost "
                                           "nodes are stopped, and try again"};
    best = std::max(best, std::pair(*end, node));
  }
  co_return best;
}

// Usually there is nothing to do. But entries that the new leader had not applied yet can
// invalidate its commands.
Task<Status> Takeover::confirm_loss(std::vector<NodeId> lost, Instant deadline) {
  const auto commands = loss_commands(*metadata_.state(), std::move(lost), loop_.clock().wall());
  if (!commands) co_return commands.error();
  for (const Command& command : *commands) {
    const Result<Applied> applied = co_await metadata_.propose(command, deadline);
    if (!applied) co_return applied.error();
  }
  co_return Status();
}

Task<Result<Applied>> Takeover::appoint(NodeId node, TakeoverRequest request, Instant deadline) {
  if (node == self_) co_return co_await lead(std::move(request), deadline);
  Message message = encode(request);
  const auto reply =
      co_await loop_.peers().call(node, PeerLane::control, std::move(message), deadline);
  if (!reply) co_return Error{ErrorCode::connection_lost, reply.error().message};
  const Result<Applied> applied = decode_reply<TakeoverRequest>(*reply);
  if (applied) static_cast<void>(co_await metadata_.catch_up(deadline));
  co_return applied;
}

bool Takeover::takes(const Message& request) {
  return is_kind_of<SurveyRequest, TakeoverRequest>(request.kind);
}

Task<Message> Takeover::answer(Message request, Instant deadline) {
  if (!metadata_.state()) co_return refused_message();
  if (const Result<SurveyRequest> asked = decode<SurveyRequest>(request))
    co_return encode_reply<SurveyRequest>(answer_survey(*asked));
  const Result<TakeoverRequest> takeover = decode<TakeoverRequest>(request);
  if (!takeover) co_return refused_message();
  const Result<Applied> applied = co_await lead(*takeover, deadline);
  co_return encode_reply<TakeoverRequest>(applied);
}

LogEnd Takeover::log_end() const {
  const raft::GroupStatus group = metadata_.group().status();
  return {metadata_.state()->epoch, group.last_term, group.last, group.leader != raft::no_node};
}

LogEnd Takeover::answer_survey(const SurveyRequest& request) {
  const LogEnd end = log_end();
  if (!request.survivors.empty() && !end.has_leader)
    metadata_.follow_only({request.survivors.begin(), request.survivors.end()},
                          loop_.clock().now() + promise_time);
  return end;
}

Task<Result<LogEnd>> Takeover::survey(NodeId node, SurveyRequest request, Instant deadline) {
  if (node == self_) co_return answer_survey(request);
  const Instant soon = std::min(deadline, loop_.clock().now() + survey_timeout);
  co_return co_await call(loop_.peers(), node, PeerLane::control, request, soon);
}

// Two takeovers at once choose the same node, whose log the first one changes.
Task<Result<Applied>> Takeover::lead(TakeoverRequest request, Instant deadline) {
  if (log_end() != request.surveyed)
    co_return Error{ErrorCode::busy, "the metadata has changed meanwhile: try again"};
  const auto loss = loss_commands(*metadata_.state(), request.lost, loop_.clock().wall());
  if (!loss) co_return loss.error();
  std::vector<SharedBytes> entries;
  // Lost entries may have assigned counter slots.
  entries.emplace_back(encode_command({RetireSlots{random_first_slot(loop_.random().next())}, {}}));
  for (const Command& command : *loss) entries.emplace_back(encode_command(command));
  const Status forced = co_await metadata_.group().force_leadership(std::move(entries), deadline);
  if (!forced) co_return forced.error();
  const Status applied = co_await metadata_.catch_up(deadline);
  if (!applied) co_return applied.error();
  const std::shared_ptr<const State> state = metadata_.state();
  co_return Applied{.epoch = state->epoch,
                    .changed = true,
                    .what = title(*state, self_) + " has taken over the metadata"};
}

}  // namespace ouro::cluster
