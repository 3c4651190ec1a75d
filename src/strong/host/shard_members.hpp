// Decides the next step of a shard's leader towards the voters that the metadata wants. Pure.
#pragma once

#include "raft/types.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace ouro::strong {

struct MemberSigns {
  bool forgot = false;
  bool caught_up = false;  ///< It responds, and has what was committed a moment ago.
  bool declines = false;   ///< It should not lead: its disk is full, or it is shutting down.
};

struct GroupSigns {
  NodeId self{};
  raft::Configuration configuration{};      ///< Committed and not joint.
  std::vector<NodeId> wanted{};             ///< The preferred leader first.
  std::map<NodeId, MemberSigns> members{};  ///< The leader too.
  bool may_yield = false;  ///< It has led long enough to give way to the preferred leader.
  /// The leader has lost rows, so any voter that has caught up is better.
  bool incomplete = false;
};

struct MemberStep {
  enum class Kind : std::uint8_t { none, change, transfer };
  Kind kind = Kind::none;
  raft::Members members{};  ///< To change to.
  NodeId successor{};       ///< To transfer to.
  bool settled = false;     ///< The members are exactly the wanted voters.
};

/// Voters that forgot become learners. Wanted nodes are added as learners and promoted once they
/// have caught up. Others are removed only when all wanted ones vote. A leader never removes
/// itself, but transfers its leadership first.
MemberStep next_member_step(const GroupSigns& group);

/// The voters in `full`, if the voters in `able` are no majority without them. Otherwise none.
/// `able` are the members that could acknowledge a write, given room for it.
std::vector<NodeId> indispensable_full_voters(const raft::Configuration& configuration,
                                              const std::set<NodeId>& able,
                                              const std::set<NodeId>& full);

}  // namespace ouro::strong
