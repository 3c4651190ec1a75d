// Have enough of those that had an arc told what they had, and if not, who is waited for?
#pragma once

#include "base/result.hpp"
#include "cluster/liveness.hpp"
#include "cluster/state/quorum_needs.hpp"
#include "cluster/state/state.hpp"

#include <cstddef>
#include <set>
#include <string>
#include <vector>

namespace ouro::kv {

/// The owners of an arc before a change, while one node fetches it. No write that they acknowledged
/// may be missed, so the nodes that tell nothing must be fewer than any such write is on
/// (cluster::source_quorums()); whether they are dead or their disks fail is the same. Who was
/// declared lost is not waited for. Who is there and may tell later is, for a client may have been
/// content with fewer replicas than its bucket asks for. A value for one attempt; borrows the
/// state.
class OldOwners {
 public:
  struct Arc {
    unsigned family = 0;
    std::vector<NodeId> owners;
    NodeId self{};               ///< Who fetches. If it is an owner it has what it had.
    std::set<NodeId> excused{};  ///< See cluster::excused_owners().
  };
  /// `told`: who told all in an earlier attempt.
  OldOwners(const cluster::State& state, const cluster::LivenessView& liveness, const Arc& arc,
            const std::set<NodeId>& told = {});

  /// Those to ask: the others, but for the dead. This node's region comes first, so that only
  /// differences cross the link.
  const std::vector<NodeId>& present() const { return present_; }

  void told(NodeId node) { told_.insert(node); }
  /// It is there and does not tell all.
  void failed(NodeId node, const Error& why);
  /// It is there, and shall be asked again.
  void silent(NodeId node, const Error& why);

  /// "n2 (a block of its disk is damaged), n3 (it looks dead)": who tells nothing.
  std::string missing() const;
  /// Error unreachable says who is waited for, why, and what ends it.
  Status enough() const;
  /// Whether this node's region has told enough, and so has every other that can be reached.
  bool lacks_only_unreachable_regions() const;

 private:
  struct Missing {
    NodeId node{};
    std::string name;
    std::string why;
  };
  std::string name_of(NodeId node) const;
  static std::string text_of(const std::vector<Missing>& nodes);
  Status check_quorum(const cluster::SourceQuorum& quorum) const;
  Error waits_for(const cluster::SourceQuorum& quorum, std::size_t wanted) const;

  const cluster::State& state_;
  cluster::RegionId own_;
  std::set<NodeId> dead_;
  std::set<cluster::RegionId> unreachable_;
  std::vector<NodeId> present_;
  std::vector<Missing> missing_;
  std::vector<Missing> silent_;
  std::vector<cluster::SourceQuorum> quorums_;
  std::set<NodeId> left_;  // without the lost
  std::set<NodeId> told_;
  bool has_lost_majority_ = false;  // in some region
};

}  // namespace ouro::kv
