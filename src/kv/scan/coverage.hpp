// Which replicas together know all keys?
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/view.hpp"
#include "kv/model/node_list.hpp"
#include "kv/model/targets.hpp"
#include "kv/request.hpp"
#include "kv/scan/replica_survey.hpp"

#include <boost/container/small_vector.hpp>

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace ouro::kv {

/// A scan of one arc needs `needed` of `replicas`.
struct ScanQuorum {
  NodeList replicas;
  std::size_t needed = 0;
};
using ScanQuorums = boost::container::small_vector<ScanQuorum, 1>;

/// For a scan of `replicas` on node `self`. It reads primaries only, so every vote is one.
ScanQuorums scan_quorums(const cluster::View& view, std::span<const NodeId> replicas,
                         const cluster::BucketProperties& bucket, cluster::QuorumRequest request,
                         NodeId self);

/// Chooses the replicas to ask, arc by arc, so that few nodes are asked in all: who was chosen for
/// an arc is chosen for the next one too, if it holds that. Pure; for one request.
class Coverage {
 public:
  /// With a `view`, replicas in the region of `self` are preferred.
  explicit Coverage(NodeId self, std::shared_ptr<const cluster::View> view = nullptr,
                    ReplicaSurvey survey = {})
      : view_(std::move(view)), survey_(std::move(survey)), chosen_{self} {}

  /// `needed` of `replicas`, reachable ones first; empty if there are not so many besides those
  /// that failed(). Unless the survey is clear: all complete ones that respond, and if they are
  /// too few, all that respond.
  std::vector<NodeId> choose(std::span<const NodeId> replicas, std::size_t needed,
                             const Reachable& reachable);
  /// The same for all quorums, in their order; empty if one of them cannot be met.
  std::vector<NodeId> choose(const ScanQuorums& quorums, const Reachable& reachable);

  /// How many of them have not failed.
  std::size_t left(std::span<const NodeId> replicas) const;
  std::size_t left(const ScanQuorum& quorum) const {
    return left({quorum.replicas.data(), quorum.replicas.size()});
  }

  /// What the replicas that choose() selects, less those that have failed, are worth.
  Completeness judge(ring::Arc arc, const ScanQuorums& quorums, const Reachable& reachable) const;
  const ReplicaSurvey& survey() const { return survey_; }

  /// Is not chosen any more.
  void failed(NodeId node) { failed_.insert(node); }
  /// The same after an error, which may mean that the node is slow or overloaded.
  void failed(NodeId node, const Error& error);
  /// Set if a node has refused the request for its load, since wait_for_slow().
  const std::optional<Failure>& overload() const { return overload_; }
  /// A node that has failed may only be slow.
  void timed_out(NodeId node) { slow_.insert(node); }
  /// For a request that cannot do without the slow nodes: makes those that are reachable eligible
  /// again, once. Returns whether there were any.
  bool wait_for_slow(const Reachable& reachable);
  /// True from then on: responses are awaited until the request's deadline.
  bool waits_for_slow() const { return waits_for_slow_; }
  bool has_failed(NodeId node) const { return failed_.contains(node); }

  /// Whether the node is in the region of `self`.
  bool is_near(NodeId node) const { return !view_ || view_->same_region(node, chosen_.front()); }

 private:
  std::size_t rank(NodeId node) const;
  bool responds(NodeId node, const Reachable& reachable) const;

  std::shared_ptr<const cluster::View> view_;
  ReplicaSurvey survey_;
  std::vector<NodeId> chosen_;  // in the order in which they were chosen first
  std::set<NodeId> failed_, slow_;
  std::optional<Failure> overload_;
  bool waits_for_slow_ = false;
};

}  // namespace ouro::kv
