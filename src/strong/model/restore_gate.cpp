#include "strong/model/restore_gate.hpp"

namespace ouro::strong {
namespace {

std::optional<Failure> failure_of_lock(std::string_view bucket, const cluster::RestoreLock* lock) {
  if (lock == nullptr) return std::nullopt;
  return Failure{FailureCode::restoring, cluster::restoring_text(bucket, *lock)};
}

}  // namespace

std::optional<Failure> RestoreGate::admit(std::string_view key) const {
  return failure_of_lock(bucket, cluster::lock_of_key(locks, key));
}

std::optional<Failure> RestoreGate::admit(const TxnRange& range) const {
  const KeyRange keys = keys_of(range);
  return failure_of_lock(bucket, cluster::lock_in_range(locks, keys.start, keys.end));
}

std::optional<Failure> RestoreGate::admit(const Txn& txn) const {
  if (locks.empty()) return std::nullopt;
  std::optional<Failure> failure = admit(std::string_view());
  const auto check_each = [&](const auto& items) {
    for (const auto& item : items)
      if (!failure) failure = item.range ? admit(*item.range) : admit(item.key);
  };
  check_each(txn.compare);
  check_each(txn.then);
  check_each(txn.otherwise);
  return failure;
}

std::optional<Failure> RestoreGate::admit(const TxnCall& call) const {
  std::optional<Failure> locked = admit(call.txn);
  if (!call.under_lock) return locked;
  if (locked) return std::nullopt;
  return Failure{FailureCode::restoring,
                 "the shard's leader knows no restore of these keys; nothing was done"};
}

std::optional<Failure> RestoreGate::admit(const CutCall& call) const {
  if (call.ignores_locks) return std::nullopt;
  return failure_of_lock(bucket, cluster::lock_in_range(locks, call.range.start, call.range.end));
}

std::optional<Failure> RestoreGate::admit(const PageCall& call) const {
  if (call.ignores_locks) return std::nullopt;
  return failure_of_lock(bucket, cluster::lock_in_range(locks, call.range.start, call.range.end));
}

}  // namespace ouro::strong
