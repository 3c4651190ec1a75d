// Connects one data loop to the hosts of all loops, on this node and on others.
#pragma once

#include "runtime/peers.hpp"
#include "strong/host/host.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace ouro::strong {

/// Succeeds once the node could found shards, and the eventually consistent writes that it has
/// accepted are visible. Any loop.
using Quiesce = std::function<Task<Status>()>;

/// For use on its loop only. It answers the messages of shard_wire.hpp.
class ShardEndpoint final : public PeerHandler {
 public:
  /// All references outlive it.
  struct Parts {
    Loop& loop;
    std::size_t index;  ///< Of its loop.
    const std::vector<std::unique_ptr<Host>>& hosts;
    const cluster::Metadata& metadata;
    NodeId self;
    Quiesce quiesce;
  };
  explicit ShardEndpoint(Parts parts) : parts_(std::move(parts)) {}

  const Parts& parts() const { return parts_; }
  Host& host_of(ShardId id) const { return *parts_.hosts[loop_of_shard(id, parts_.hosts.size())]; }

  Task<Message> answer(NodeId from, Message request, Instant deadline) override;
  bool try_start(NodeId from, Message& request, Instant deadline, Respond& respond) override;
  /// Gives a request to this node's replica, on whichever loop that runs.
  Task<ShardReply> serve(ShardCall call, Instant deadline);
  /// Sends a request to a node, which may be this one.
  Task<ShardReply> ask(NodeId node, Message request, Instant deadline);

 private:
  Task<ShardReply> handle(NodeId from, Message request, Instant deadline);
  Message take_packets(NodeId from, const Message& request);
  void deliver(NodeId from, PacketBundle bundle);
  Task<ShardReply> survey(Era bucket);
  Task<ShardReply> pass_barrier(EpochBarrier barrier, Instant deadline);

  Parts parts_;
};

}  // namespace ouro::strong
