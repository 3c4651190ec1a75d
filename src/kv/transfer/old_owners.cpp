#include "kv/transfer/old_owners.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/quorum_needs.hpp"

#include <algorithm>

namespace ouro::kv {

OldOwners::OldOwners(const cluster::State& state, const cluster::LivenessView& liveness,
                     const Arc& arc, const std::set<NodeId>& told)
    : state_(state),
      all_(arc.owners.size()),
      to_meet_(cluster::owners_to_meet(state, arc.family, arc.owners.size())) {
  for (const NodeId node : arc.owners) {
    const bool is_here = node == arc.self || told.contains(node);
    const cluster::Member* const known = member(state, node);
    if (!is_here && (known == nullptr || known->lost)) continue;
    ++left_;
    const cluster::MemberLiveness* const seen = liveness.find(node);
    if (is_here) {
      ++told_;
    } else if (seen != nullptr && seen->state == cluster::swim::State::dead) {
      missing_.push_back({name_of(node), "it is marked down"});
    } else {
      present_.push_back(node);
    }
  }
}

void OldOwners::failed(NodeId node, const Error& why) {
  missing_.push_back({name_of(node), why.message});
}

void OldOwners::silent(NodeId node, const Error& why) {
  silent_.push_back({name_of(node), why.message});
}

std::string OldOwners::name_of(NodeId node) const { return state_.members.at(node).name; }

std::string OldOwners::missing() const { return text_of(missing_); }

std::string OldOwners::text_of(const std::vector<Missing>& nodes) {
  std::string text;
  for (const Missing& node : nodes)
    text += (text.empty() ? "" : ", ") + node.name + " (" + node.why + ")";
  return text;
}

Status OldOwners::enough() const {
  const std::size_t needed = std::min(to_meet_, left_);
  const std::size_t may_tell = told_ + silent_.size();
  if (may_tell < needed) return waits_for(needed - may_tell);
  if (silent_.empty()) return {};
  return Error{ErrorCode::unreachable,
               "retrying a node that may hold the only copy of some writes: " + text_of(silent_)};
}

Error OldOwners::waits_for(std::size_t wanted) const {
  const std::string some = wanted < missing_.size() ? std::to_string(wanted) + " of " : "";
  const std::string them = missing_.size() == 1 ? "it" : "them";
  std::vector<std::string> names;
  for (const Missing& node : missing_) names.push_back(node.name);
  return {ErrorCode::unreachable,
          "waiting for " + some + missing() + ": acknowledged writes may exist on only " +
              std::to_string(all_ + 1 - to_meet_) + " of " + std::to_string(all_) +
              " replicas. Bring " + them + " back, or declare " + them +
              " lost: " + shell_command(with_operands({"ouro", "cluster", "lost"}, names))};
}

}  // namespace ouro::kv
