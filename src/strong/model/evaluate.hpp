// Decides a transaction from the rows that it has read. Pure.
#pragma once

#include "strong/model/leases.hpp"
#include "strong/model/locks.hpp"
#include "strong/model/messages.hpp"
#include "strong/model/plan.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <variant>
#include <vector>

namespace ouro::strong {

/// The state of home at the moment of the decision.
struct Environment {
  const LeaseTable& leases;
  const LockTable& locks;
  std::uint64_t value_max = strong_value_size_max;
  std::uint64_t default_ttl_seconds = 0;
  WallTime wall = 0;
};

struct Attachment {
  Revision lease = 0;
  std::string key{};
};

struct Evaluation {
  std::variant<Failure, TxnResult> outcome{};
  std::vector<Part> parts{};  ///< One for each shard that was read.
  std::vector<Attachment> attached{};
  std::vector<Attachment> detached{};
  /// The transaction failed because this lease lists too many keys. Pruning may make room.
  Revision full_lease = 0;

  bool has_effect() const;
};

/// `reads` has an element for each shard of the plan; it may end early, with one that has a
/// receipt. An existing receipt is replayed. Otherwise the outcome is added as a receipt, if the
/// plan has one.
Evaluation evaluate(const Txn& txn, const TxnPlan& plan, std::span<const ShardRead> reads,
                    const Environment& environment);

/// Tidies the list of `lease`, given the rows of listed keys. Keys that do not name the lease are
/// detached. If the plan writes, the others are deleted and detached too.
Evaluation evaluate_lease_keys(Revision lease, const TxnPlan& plan,
                               std::span<const ShardRead> reads);

ShardResponse response_of(std::variant<Failure, TxnResult> outcome);

}  // namespace ouro::strong
