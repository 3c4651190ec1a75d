#include "kv/model/write_quorum.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace ouro::kv {

namespace {

bool has(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

}  // namespace

WriteQuorum::WriteQuorum(const NodeList& primaries, std::size_t required, std::size_t own)
    : required_(required), own_(own) {
  check(required >= 1 && required <= primaries.size() && own <= required);
  check(primaries.size() <= Voters().size());
  votes_.reserve(primaries.size());
  for (const NodeId primary : primaries) {
    check(find(primary) == nullptr);
    votes_.emplace_back();
    votes_.back().primary = primary;
  }
}

void WriteQuorum::acknowledge(NodeId primary) {
  if (Vote* const vote = find(primary)) vote->own = true;
}

void WriteQuorum::acknowledge_hint(NodeId primary, NodeId holder) {
  Vote* const vote = find(primary);
  if (vote == nullptr || find(holder) != nullptr || has(vote->hint_holders, holder)) return;
  vote->hint_holders.push_back(holder);
}

void WriteQuorum::refuse(NodeId primary) {
  if (Vote* const vote = find(primary)) vote->refused = true;
}

WriteState WriteQuorum::state() const {
  const Voters has_vote = voted(), at_best = voted(true);
  std::size_t sure = 0, possible = 0;
  std::size_t own = 0, own_possible = 0;
  for (std::size_t i = 0; i < votes_.size(); ++i) {
    sure += has_vote[i];
    possible += at_best[i];
    own += votes_[i].own;
    own_possible += votes_[i].own || !votes_[i].refused;
  }
  if (sure >= required_ && own >= own_) return WriteState::met;
  const bool reachable = possible >= required_ && own_possible >= own_;
  return reachable ? WriteState::waiting : WriteState::lost;
}

std::size_t WriteQuorum::acknowledged() const { return voted().count(); }

std::size_t WriteQuorum::primaries_acknowledged() const {
  return static_cast<std::size_t>(
      std::count_if(votes_.begin(), votes_.end(), [](const Vote& vote) { return vote.own; }));
}

WriteQuorum::Vote* WriteQuorum::find(NodeId primary) {
  const auto at = std::find_if(votes_.begin(), votes_.end(),
                               [primary](const Vote& vote) { return vote.primary == primary; });
  return at == votes_.end() ? nullptr : &*at;
}

/// Gives each holder of hints to the first primary that needs one. Where hints overlap in unusual
/// ways that may count a vote too few, never one too many; and no answer ever lowers the count,
/// since one more hint displaces at most one other. `at_best`: if all primaries that may still
/// acknowledge do, which leaves the holders of their hints to others.
WriteQuorum::Voters WriteQuorum::voted(bool at_best) const {
  Voters result;
  std::size_t index = 0;
  std::vector<NodeId> used;
  for (const Vote& vote : votes_) {
    bool has_vote = vote.own || (at_best && !vote.refused);
    for (const NodeId holder : vote.hint_holders) {
      if (has_vote) break;
      if (has(used, holder)) continue;
      used.push_back(holder);
      has_vote = true;
    }
    result[index++] = has_vote;
  }
  return result;
}

void JointQuorum::acknowledge(NodeId node) {
  first_.acknowledge(node);
  if (second_) second_->acknowledge(node);
}

void JointQuorum::acknowledge_hint(NodeId primary, NodeId holder) {
  first_.acknowledge_hint(primary, holder);
  if (second_) second_->acknowledge_hint(primary, holder);
}

void JointQuorum::refuse(NodeId node) {
  first_.refuse(node);
  if (second_) second_->refuse(node);
}

WriteState JointQuorum::state() const {
  const WriteState first = first_.state();
  const WriteState second = second_ ? second_->state() : WriteState::met;
  if (first == WriteState::lost || second == WriteState::lost) return WriteState::lost;
  return first == WriteState::met ? second : first;
}

const WriteQuorum& JointQuorum::critical() const {
  const auto strength = [](const WriteQuorum& quorum) {
    const std::size_t missing =
        quorum.required() - std::min(quorum.required(), quorum.acknowledged());
    return std::pair(-static_cast<std::ptrdiff_t>(missing), quorum.primaries_acknowledged());
  };
  return second_ && strength(*second_) < strength(first_) ? *second_ : first_;
}

}  // namespace ouro::kv
