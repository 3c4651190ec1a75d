// Brings a replica up to date that the log in memory no longer reaches: from the log on disk if
// possible, otherwise with a snapshot. An incomplete replica gets a snapshot too.
#pragma once

#include "strong/host/replica.hpp"

#include <memory>
#include <vector>

namespace ouro::strong {

/// A leader's bulk transfer to one follower, in one term. For use on the host's loop.
class ReplicaStream {
 public:
  /// Starts a stream in the host's nursery, and tells the core how it ended. If the host is sending
  /// too many already, the core is told at once that it failed, and asks again.
  static void start(const std::shared_ptr<Replica>& replica, NodeId to, raft::Term term);

  Replica& replica() const { return replica_; }
  raft::Term term() const { return term_; }
  Replica::StreamPin& pin() const { return replica_.pins().at(to_); }
  std::size_t chunk_bytes() const;
  /// Whether the core feeds the follower from memory again.
  bool is_replicating() const;

  /// Error not_leader once the term has ended.
  Task<Result<SharedBytes>> call(Message request);
  /// Reads a chunk as read_log() does, and moves the pin past it.
  Task<Result<std::vector<raft::Entry>>> read_entries(raft::Index from, raft::Index to);

 private:
  ReplicaStream(Replica& replica, NodeId to, raft::Term term)
      : replica_(replica), host_(replica.host()), to_(to), term_(term) {}

  static Task<void> run(std::shared_ptr<Replica> replica, NodeId to, raft::Term term);
  Task<Status> transfer();
  bool leads() const;
  bool lacks_only_rows() const;

  Replica& replica_;
  HostContext& host_;
  const NodeId to_;
  const raft::Term term_;
};

}  // namespace ouro::strong
