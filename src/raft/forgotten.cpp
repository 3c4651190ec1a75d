// What becomes of a member whose disk has forgotten what it promised?
//
// It may have voted in terms that it does not remember, and acknowledged entries that it does not
// have. So it neither votes nor acknowledges anything, and tells whoever leads. The leader takes
// its vote away by a change of members, for which a majority must be there without it. Once that is
// committed no candidate that still counts on an old vote of this node can win: those who committed
// the change have a longer log. Then the node is let in again, as one that has nothing yet.
//
// On its way through the log it meets configurations of long ago. In some it may have been the only
// voter, and would lead by itself: so it stays silent until it has reached the one that let it in.
//
// A deposed leader may not know that the node is a voter by now. So a leader readmits it only after
// a majority has confirmed its leadership, as for a read.
#include "raft/core.hpp"

#include <utility>

namespace ouro::raft {

// The side that forgot: does it go by the packet?
bool Core::may_hear(const Packet& packet) {
  if (packet.term < hard_.term) return false;
  if (packet.kind == PacketKind::readmit && packet.round == hard_.forgot) {
    admitted_to_ = packet.index;
    if (packet.term > hard_.term) {
      hard_.term = packet.term;
      hard_.vote = packet.from;  // it may have had another vote in this term
    }
    return false;
  }
  const bool leads = packet.kind == PacketKind::append || packet.kind == PacketKind::heartbeat ||
                     packet.kind == PacketKind::install_snapshot;
  if (!leads || admitted_to_ != 0) return leads;
  Packet answer = this->packet(PacketKind::forgot, packet.from);
  answer.term = packet.term;
  answer.round = hard_.forgot;
  send(std::move(answer));
  return false;
}

// The leader holds an acknowledgment for entries that are not here, so the disk was rolled back.
// The log is an earlier state of the group's and stays.
void Core::note_lost_entries() {
  if (hard_.forgot != 0) return;
  hard_.forgot = random_.next() | 1;
  if (hard_.vote == no_node) hard_.vote = leader_;  // it may have had another vote in this term
  leader_ = no_node;
}

void Core::remember_again() {
  if (admitted_to_ == 0 || hard_.commit < admitted_to_) return;
  hard_.forgot = 0;
  admitted_to_ = 0;
}

// The leader's.
void Core::on_forgot(const Packet& told) {
  const auto found = progress_.find(told.from);
  if (role_ != Role::leader || found == progress_.end()) return;
  found->second = Progress(log_.last() + 1);  // what it had acknowledged it may not have
  found->second.forgot = true;
  if (may_readmit(told.from) && reads_.add(told.round, told.from, true)) begin_reads();
}

bool Core::may_readmit(NodeId node) const {
  const Configuration& now = log_.configuration();
  return !now.is_joint() && log_.configuration_index() <= hard_.commit && !now.is_voter(node);
}

void Core::readmit(const ReadQueue::Read& confirmed) {
  if (!may_readmit(confirmed.from)) return;
  Packet answer = packet(PacketKind::readmit, confirmed.from);
  answer.round = confirmed.id;
  answer.index = log_.configuration_index();
  send(std::move(answer));
}

}  // namespace ouro::raft
