// Which replicas lack writes of a bucket that one node holds as hints.
//
// A hint counts towards W, so a write can be acknowledged and yet be on none of the replicas that a
// scan reads. Before a scan trusts a replica, it asks the nodes that could hold hints for it.
#pragma once

#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/wire/rpc.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

struct BacklogQuery {
  static const Rpc<BacklogQuery, struct Backlog> rpc;
  /// Empty: all buckets, and also the hints that are no votes.
  std::string bucket{};
  std::uint64_t generation = 0;
  std::optional<ring::Token> token{};  ///< Only this partition.
  std::vector<NodeId> ignored{};       ///< Replicas that the scan cannot read anyway.
};

/// Changes before the node acknowledges a hint of any bucket.
struct HintMark {
  Boot boot = 0;
  std::uint64_t arrivals = 0;  ///< HintReader::arrivals(), which starts again with each boot.

  bool operator==(const HintMark&) const = default;
};

struct Backlog {
  std::vector<NodeId> targets{};  ///< Replicas for which the node has, or may have, such hints.
  bool misplaced = false;         ///< It has such a hint for a node that is no longer a replica.
  bool lagging = false;           ///< It is catching up with other replicas itself.
  /// Only if the node has no hints at all and does not lag.
  std::optional<HintMark> mark{};
};

/// Bytes of one target's hints that a query reads. A target with more is reported in any case.
constexpr std::size_t backlog_bytes_max = std::size_t{256} << 10;

/// Sets all but `lagging` and `mark`. `self` is the node of `db`. Blocking.
Result<Backlog> read_backlog(engine::Db& db, const cluster::View& view, const BacklogQuery& query,
                             NodeId self);

}  // namespace ouro::kv
