// Who belongs to the group, and who should lead it next: 3.10, 4.
#include "raft/core.hpp"
#include "raft/format.hpp"

#include <algorithm>
#include <utility>

namespace ouro::raft {

// Keeps what is known of those who stay.
void Core::track_members() {
  std::map<NodeId, Progress> tracked;
  for (const NodeId node : log_.configuration().members()) {
    if (node == options_.self) continue;
    const auto known = progress_.find(node);
    tracked.emplace(
        node, known == progress_.end() ? Progress(log_.last() + 1) : std::move(known->second));
  }
  progress_ = std::move(tracked);
}

Result<Index> Core::change_members(const Members& members) {
  if (role_ != Role::leader) return not_leader();
  if (const Status sound = check_members(members); !sound) return sound.error();
  const Configuration& now = log_.configuration();
  if (now.is_joint() || log_.configuration_index() > hard_.commit)
    return Error{ErrorCode::busy,
                 "another membership change is in progress: wait for it to finish"};
  if (log_.term(hard_.commit) != hard_.term)
    return Error{ErrorCode::busy, "the new leader has not committed an entry yet: try again"};
  Configuration next{members.voters, {}, members.learners};
  if (next == now) return log_.configuration_index();
  if (next.voters != now.voters) next.outgoing = now.voters;
  append(EntryKind::configuration, SharedBytes(encode_configuration(next)));
  track_members();
  broadcast_append();
  return log_.last();
}

Status Core::force_leadership(std::vector<SharedBytes> commands) {
  // The lost voters may have reached later terms, whose entries must never be taken for these.
  constexpr Term skipped_terms = 1'000;
  std::vector<NodeId> learners = log_.configuration().members();
  if (std::erase(learners, options_.self) == 0 || in_lease() || hard_.forgot != 0 ||
      !problem_.empty())
    return Error{ErrorCode::denied, "this node has a leader, or no complete log to lead with"};
  become_follower(hard_.term + skipped_terms, no_node);
  hard_.vote = options_.self;
  const Configuration alone{{options_.self}, {}, std::move(learners)};
  append(EntryKind::configuration, SharedBytes(encode_configuration(alone)));
  for (SharedBytes& command : commands) append(EntryKind::command, std::move(command));
  return {};
}

void Core::after_commit() {
  const Configuration& now = log_.configuration();
  if (log_.configuration_index() <= hard_.commit) {
    if (now.is_joint()) {
      const Configuration next{now.voters, {}, now.learners};
      append(EntryKind::configuration, SharedBytes(encode_configuration(next)));
      track_members();
      confirm_reads();  // a leader that is now the only voter may get no further response
    } else if (!now.is_voter(options_.self)) {
      return hand_over();  // (4.2.2)
    }
  }
  begin_reads();
}

// A leader that is no member any more steps down once that is committed, and does not leave the
// others to a timeout.
void Core::hand_over() {
  broadcast_append();
  broadcast_heartbeat();
  NodeId best = no_node;
  Index match = 0;
  for (const auto& [node, progress] : progress_) {
    if (!log_.configuration().is_voter(node) || progress.match() <= match) continue;
    best = node;
    match = progress.match();
  }
  if (best != no_node) send(packet(PacketKind::take_over, best));
  become_follower(hard_.term, no_node);
}

Status Core::transfer(NodeId to) {
  if (role_ != Role::leader) return not_leader();
  const auto& voters = log_.configuration().voters;
  if (std::find(voters.begin(), voters.end(), to) == voters.end())
    return Error{ErrorCode::invalid_argument, "node " + std::to_string(to_integer(to)) +
                                                  " is not a voter and cannot become the leader"};
  if (to == options_.self) return {};
  transferee_ = to;
  transfer_elapsed_ = 0;
  try_transfer();
  feed(to, true);
  return {};
}

void Core::try_transfer() {
  const auto found = progress_.find(transferee_);
  if (role_ != Role::leader || found == progress_.end()) return;
  if (found->second.match() == log_.last()) send(packet(PacketKind::take_over, transferee_));
}

}  // namespace ouro::raft
