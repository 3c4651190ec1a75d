// What do two members of a group say to each other?
#pragma once

#include "raft/types.hpp"
#include "runtime/message_kinds.hpp"

#include <cstdint>
#include <vector>

namespace ouro::raft {

struct Packet {
  PacketKind kind = PacketKind::heartbeat;
  NodeId from = no_node;
  NodeId to = no_node;
  GroupId group = 0;
  Term term = 0;  ///< The sender's; in pre_vote and where it is granted, the one asked for.

  /// pre_vote, vote: the candidate's last entry. append: the one before `entries`. append_answer:
  /// the last entry that is surely equal, or the one that was refused. read_answer: the read index.
  Index index = 0;
  Term index_term = 0;  ///< Of the entry at `index` in requests, at `hint` in an append_answer.
  Index commit = 0;  ///< append, heartbeat: the leader's, heartbeat: as far as it is surely there.
  Index hint = 0;    ///< append_answer, refused: where the logs may still be equal.
  std::uint64_t round = 0;  ///< heartbeat and answer: of the reads; read and answer: whose;
                            ///< forgot and readmit: HardState::forgot.
  bool granted = false;     ///< Answers to votes and appends.
  bool transfer = false;    ///< vote: the leader wants it (3.10), so disregard that there is one.

  std::vector<Entry> entries;  ///< append: without gaps, from index + 1.
  Snapshot snapshot;           ///< install_snapshot.
};

}  // namespace ouro::raft
