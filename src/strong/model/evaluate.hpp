// Decides a transaction from the rows that it has read. Pure.
#pragma once

#include "strong/model/index/index_changes.hpp"
#include "strong/model/leases.hpp"
#include "strong/model/locks.hpp"
#include "strong/model/messages.hpp"
#include "strong/model/plan.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <variant>
#include <vector>

namespace ouro::strong {

/// The results of compares for the values that were read, by their index in Txn::compare.
using TestedConditions = std::map<std::size_t, Outcome<bool>>;

/// The state of home at the moment of the decision.
struct Environment {
  const LeaseTable& leases;
  const LockTable& locks;
  std::uint64_t value_max = strong_value_size_max;
  std::uint64_t default_ttl_seconds = 0;
  WallTime wall = 0;
  /// Of leases_named_by() the reads, at a moment when all rows were held.
  EndedLeases ended{};
  bool over_quota = false;  ///< A transaction must not add more bytes than it removes.
  TxnLimits limits{};
  const KeyLayout* layout = nullptr;         ///< Required if a ShardRead has indexes.
  bool restores = false;                     ///< Txn::restores.
  const TestedConditions* tested = nullptr;  ///< These are not tested again.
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
  Additions needs{};  ///< If not empty, there is no outcome yet, and no effect.

  bool has_effect() const;
};

/// Has an empty part for each shard that was read.
Evaluation without_effect(const TxnPlan& plan, std::span<const ShardRead> reads);

/// Whether the outcome is known without the remaining shards: `reads` has a receipt, or its ranges
/// have too many keys.
bool is_conclusive(const TxnPlan& plan, std::span<const ShardRead> reads);

/// The leases that the rows name, ascending. None if is_conclusive().
std::vector<Revision> leases_named_by(const TxnPlan& plan, std::span<const ShardRead> reads);

/// `reads` has an element for each shard of the plan, or is_conclusive(). An existing receipt is
/// replayed. Otherwise the outcome is added as a receipt, if the plan has one.
Evaluation evaluate(const Txn& txn, const TxnPlan& plan, std::span<const ShardRead> reads,
                    const Environment& environment);

/// Tidies the lists of leases, given the rows of the `listed` keys. A key that does not name its
/// lease is detached. If the plan writes, the others are deleted and detached too.
Evaluation evaluate_lease_keys(const std::vector<Attachment>& listed, const TxnPlan& plan,
                               std::span<const ShardRead> reads);

ShardResponse response_of(std::variant<Failure, TxnResult> outcome);

}  // namespace ouro::strong
