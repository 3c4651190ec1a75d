// The Admin of one data loop.
#pragma once

#include "cluster/administration.hpp"
#include "runtime/nursery.hpp"
#include "strong/admin.hpp"
#include "strong/routing/shard_census.hpp"
#include "strong/routing/shard_endpoint.hpp"

#include <map>
#include <set>

namespace ouro::strong {

/// Borrows its arguments. Await close() before destroying it.
class ShardAdmin final : public Admin {
 public:
  ShardAdmin(ShardEndpoint& endpoint, cluster::Administration& administration);

  Task<Status> create(AdminRequest request, cluster::BucketProperties properties,
                      KeyCheck has_keys) override;
  Task<Status> drop(AdminRequest request) override;
  Task<Result<std::vector<ShardStatus>>> status(AdminRequest request) override;
  Task<std::vector<ShardLag>> find_lag(CatchUp& wait, Instant deadline,
                                       std::stop_token stop) override;
  Task<Result<std::vector<unsigned>>> recover(AdminRequest request) override;
  Task<std::set<NodeId>> drain(Epoch epoch, Instant deadline) override;
  Task<void> close();

 private:
  using Replies = std::map<NodeId, ShardReply>;

  Task<Result<Epoch>> propose(const AdminRequest& request, cluster::CommandBody command);
  Task<Replies> ask_all(std::set<NodeId> nodes, Message request, Instant deadline);
  /// Whether every member has passed it. Unreachable ones are left out.
  Task<Result<bool>> pass_barrier(EpochBarrier barrier, Instant deadline);
  Task<Census> take_census(const cluster::StrongBucket& bucket, Instant deadline);
  Task<Census> survey_nodes(std::set<NodeId> nodes, Era bucket, Instant deadline);
  Task<Result<Epoch>> activate(const AdminRequest& request, cluster::CreateStrong step,
                               const KeyCheck& has_keys);
  Task<Status> await_leaders(const AdminRequest& request);
  Instant soon(const AdminRequest& request, Duration time) const;

  ShardEndpoint& endpoint_;
  cluster::Administration& administration_;
  Clock& clock_;
  bool closing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::strong
