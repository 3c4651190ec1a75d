// Gives requests to the leaders of shards, and holds writes back while their links are full.
#pragma once

#include "runtime/flow_queues.hpp"
#include "strong/host/shard_links.hpp"

#include <memory>
#include <vector>

namespace ouro::strong {

/// A write waits before its machine sees it, so it holds no key, and its refusal is definite.
/// Owned by the host, for use on its loop.
class LeaderCalls {
 public:
  LeaderCalls(HostContext& host, ReplicaSet& replicas, ShardLinks& links)
      : host_(host), replicas_(replicas), links_(links) {}

  /// Forwards the request to `leader`. If that is this node, the shard must belong to this loop,
  /// and its machine gets the request. Error busy: the write found no room, and was not logged.
  Task<ShardReply> call(NodeId leader, ShardCall request, Instant deadline);
  void admit_waiting();
  bool has_waiting() const { return !waiting_.flows().empty(); }
  /// See HostContext::logged.
  void logged(ShardId id, std::size_t bytes);
  /// The links have all that was logged.
  void proposed() { unproposed_ = 0; }

 private:
  struct Call;
  class Responder;
  /// A shard's small writes have turns of their own.
  struct Flow {
    NodeId leader{};
    ShardId id{};
    bool large = false;

    auto operator<=>(const Flow&) const = default;
  };
  struct Write {
    std::shared_ptr<Call> call;
    std::size_t bytes = 0;
  };

  bool is_exempt(const Flow& flow) const;
  bool has_room(const Flow& flow);
  void start(const std::shared_ptr<Call>& call);
  void forward(const std::shared_ptr<Call>& call);

  HostContext& host_;
  ReplicaSet& replicas_;
  ShardLinks& links_;
  FlowQueues<Flow, Write> waiting_;
  std::vector<Write> unlogged_;  // admitted, and waiting for the disk, a hold or another shard
  std::size_t unproposed_ = 0;
};

}  // namespace ouro::strong
