// Sends requests to many addresses at once, without needing an identity.
#pragma once

#include "node/bootstrap/probe.hpp"
#include "runtime/world.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace ouro::node {

/// For use on the control loop only.
class Prober {
 public:
  struct Query {
    Seed address;
    Message request;
  };

  /// `loop` and `config` outlive it.
  Prober(Loop& loop, const NodeConfig& config);

  /// The response to each query, in order; nothing where none came within `timeout`.
  Task<std::vector<std::optional<Message>>> send(std::vector<Query> queries, Duration timeout);

  /// The reports of the processes at `addresses`, other than the sender's own. A peer that does not
  /// know probes is asked for its roster, which may take another `timeout`.
  Task<std::vector<PeerReport>> probe(std::vector<Seed> addresses, NodeDescription sender,
                                      Duration timeout);

  /// The configured seeds, with each DNS name replaced by all of its addresses.
  Task<std::vector<Seed>> resolve_seeds();

  /// The response that this node's TLS key is banned.
  struct Ban {
    Seed address;
    Error error;
  };
  /// Those received since the previous call, one for each address.
  std::vector<Ban> take_bans() { return std::exchange(bans_, {}); }

 private:
  struct Batch;
  Task<void> work(Batch& batch);
  Task<std::optional<Message>> send_one(const Query& query, Instant deadline);

  Loop& loop_;
  const NodeConfig& config_;
  std::vector<Ban> bans_;
};

}  // namespace ouro::node
