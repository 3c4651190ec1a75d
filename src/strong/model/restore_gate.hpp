// Which requests the locks of restores and conversions reject. The node that receives a request
// applies this, and so does the shard's leader, because that node may not know of a lock.
#pragma once

#include "cluster/state/restore_locks.hpp"
#include "strong/model/messages.hpp"

#include <optional>
#include <string_view>

namespace ouro::strong {

/// Borrows its members. The checks fail with `restoring`.
struct RestoreGate {
  std::string_view bucket;
  cluster::RestoreLocks locks;

  /// These fail if any of the keys is locked. The empty key stands for leases and locks.
  [[nodiscard]] std::optional<Failure> admit(std::string_view key) const;
  [[nodiscard]] std::optional<Failure> admit(const TxnRange& range) const;
  [[nodiscard]] std::optional<Failure> admit(const Txn& txn) const;
  /// A restore's own transaction fails unless its keys are locked, so that a delayed one cannot
  /// overwrite what clients have written since.
  [[nodiscard]] std::optional<Failure> admit(const TxnCall& call) const;
  [[nodiscard]] std::optional<Failure> admit(const CutCall& call) const;
  /// Only for a page that takes a new snapshot.
  [[nodiscard]] std::optional<Failure> admit(const PageCall& call) const;
};

}  // namespace ouro::strong
