// Sends requests to many addresses at once, without needing an identity.
#pragma once

#include "node/bootstrap/probe.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

/// The addresses that a round of requests did not reach, each with its error, for the log.
class ContactFailures {
 public:
  void add(const Seed& address, const Error& error);
  /// "10.0.0.2:7170: Connection refused; db3:7170: Host not found", or "". It names at most eight.
  std::string text() const;

 private:
  std::string named_;
  std::size_t count_ = 0;
};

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

  /// The reports of the processes at `addresses`, other than the sender's own.
  Task<std::vector<PeerReport>> probe(std::vector<Seed> addresses, NodeDescription sender,
                                      Duration timeout);

  /// Of the last probe() that has ended.
  const ContactFailures& failures() const { return probe_failures_; }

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
  Task<Batch> run(std::vector<Query> queries, Duration timeout);
  Task<Result<Message>> send_one(const Query& query, Instant deadline);

  Loop& loop_;
  const NodeConfig& config_;
  std::vector<Ban> bans_;
  ContactFailures probe_failures_;
};

}  // namespace ouro::node
