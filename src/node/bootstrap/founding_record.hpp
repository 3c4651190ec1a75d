// What an empty directory has promised and accepted while its cluster is being founded.
//
// Founders agree on one cluster::Founding by single-decree Paxos (Lamport, "Paxos Made Simple").
// This file holds the acceptor's state, its rule, and the formats on disk and on the wire.
#pragma once

#include "base/result.hpp"
#include "cluster/state/state.hpp"
#include "engine/db.hpp"
#include "runtime/message.hpp"

#include <compare>
#include <cstdint>
#include <optional>

namespace ouro::node {

struct Ballot {
  std::uint64_t round = 0;
  std::uint64_t proposer = 0;  ///< Its run, which makes ballots unique.

  auto operator<=>(const Ballot&) const = default;
};

/// Phase 1 (prepare) if it has no value, phase 2 (accept) if it has one.
struct BallotRequest {
  std::uint64_t acceptor = 0;  ///< The instance it is meant for.
  std::uint64_t settings_hash = 0;
  Ballot ballot;
  std::optional<cluster::Founding> value;
};

struct Vote {
  bool granted = false;
  Ballot promised;
  /// In response to phase 1: the value accepted last, and its ballot.
  Ballot accepted_in;
  std::optional<cluster::Founding> accepted;
};

/// Durable from the first start of a directory on.
struct FoundingRecord {
  std::uint64_t instance = 0;       ///< Names the directory.
  std::uint64_t settings_hash = 0;  ///< The configuration that the next four fields belong to.
  Ballot promised;
  Ballot accepted_in;
  std::optional<cluster::Founding> accepted;
  bool cluster_seen = false;         ///< An existing cluster responded, which rules out founding.
  bool admission_requested = false;  ///< The log of a cluster may name this directory.

  /// Whether the accepted value names this directory as a founder; if so, as which node.
  std::optional<NodeId> accepted_as() const;
};

/// The acceptor's rule. If the vote is granted, `record` must be durable before it is sent.
Vote cast_vote(FoundingRecord& record, const BallotRequest& request);

/// Nothing if the directory has no record. Errors: corruption, unsupported, the engine's.
Result<std::optional<FoundingRecord>> read_founding_record(engine::Db& meta);
Status write_founding_record(engine::Db& meta, const FoundingRecord& record);

Message encode_ballot(const BallotRequest& request);
Message encode_vote(const Vote& vote);
/// Error corruption, also for a value from which no cluster can be founded.
Result<BallotRequest> decode_ballot(const Message& message);
Result<Vote> decode_vote(const Message& message);

}  // namespace ouro::node
