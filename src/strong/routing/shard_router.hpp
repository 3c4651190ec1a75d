// The Router of one data loop.
#pragma once

#include "strong/router.hpp"
#include "strong/routing/shard_endpoint.hpp"

#include <map>

namespace ouro::strong {

/// It tries the leader that this node's own replica follows, else the one that answered last, then
/// the leader that a replica names, then the other replicas in turn.
class ShardRouter final : public Router {
 public:
  /// `endpoint` outlives it.
  explicit ShardRouter(ShardEndpoint& endpoint) : endpoint_(endpoint) {}

  Task<Result<SharedBytes>> call(ShardAddress to, SharedBytes request, Instant deadline,
                                 Duration search_pause, std::function<bool()> may_send) override;
  /// Calls make no further attempts.
  void shut_down() { closing_ = true; }

 private:
  /// Error unreachable if every candidate was tried.
  Result<NodeId> next_node(const ShardAddress& to, NodeId hint, const std::vector<NodeId>& tried);

  ShardEndpoint& endpoint_;
  std::map<ShardId, NodeId> last_leaders_;
  bool closing_ = false;
};

}  // namespace ouro::strong
