#include "kv/maintenance/agreement_poll.hpp"

#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration agreement_timeout = std::chrono::seconds(20);

Task<Result<Agreement>> ask_for_agreement(const AgreementPoll& poll, NodeId member,
                                          const AgreeOrder& order) {
  const Instant deadline = poll.loop.clock().now() + agreement_timeout;
  if (member == poll.node)
    return response_to<AgreeOrder>(poll.self.answer(member, encode(order), deadline));
  return call(poll.loop.peers(), member, PeerLane::bulk, order, deadline);
}

}  // namespace

Task<Result<Agreements>> AgreementPoll::run(std::shared_ptr<const cluster::State> state,
                                            AgreeOrder order) const {
  Agreements answers;
  for (const auto& [id, member] : state->members) {
    Result<Agreement> answer = co_await ask_for_agreement(*this, id, order);
    if (!answer) co_return Error{answer.error().code, member.name + ": " + answer.error().message};
    if (answer->keeps_hints)
      co_return Error{ErrorCode::busy, member.name + " has hints or arcs to hand over"};
    if (worker.closing()) co_return Error{ErrorCode::closed, "this node is shutting down"};
    answers.emplace(id, std::move(*answer));
  }
  co_return answers;
}

Status check_all_members_up(const cluster::State& state, NodeId self, const Peers& peers) {
  for (const auto& [node, member] : state.members)
    if (member.lost || (node != self && !peers.reachable(node)))
      return Error{ErrorCode::unreachable, member.name + " is unreachable"};
  return {};
}

std::optional<std::uint64_t> agreed_hash(ArcId arc, std::span<const NodeId> owners,
                                         const Agreements& answers) {
  std::optional<ArcAgreement> word;
  for (const NodeId owner : owners) {
    const auto answer = answers.find(owner);
    if (answer == answers.end()) return std::nullopt;
    const auto said = std::ranges::find(answer->second.arcs, arc, &ArcAgreement::arc);
    if (said == answer->second.arcs.end() || (word && *word != *said)) return std::nullopt;
    word = *said;
  }
  return word ? std::optional(word->seen) : std::nullopt;
}

}  // namespace ouro::kv
