// Turns the rows of a shard into those that earlier releases stored.
#pragma once

#include "strong/model/encoding.hpp"
#include "strong/model/row_owner.hpp"
#include "tests/strong/fake_bucket.hpp"

#include <functional>
#include <string>
#include <utility>

namespace ouro::strong::fake {

/// Restarts the shard at once, from its applied rows as `change` leaves them.
inline void restart_with(FakeBucket& bucket, unsigned shard,
                         const std::function<void(RowMap&)>& change) {
  RowMap rows = bucket.leader(shard).applied_rows();
  change(rows);
  bucket.replace(shard, std::move(rows));
  bucket.stop_deposed(shard);
  bucket.settle();
}

/// Up to release 0.5.0, receipts had no token.
inline void untag_receipts(RowMap& rows) {
  for (auto& [key, value] : rows) {
    const auto kind = static_cast<RowKind>(key.front());
    if (kind == RowKind::receipt || kind == RowKind::retention)
      value = value.part(receipt_tag_in(value.view()).size());
  }
}

/// Release 0.2.0 also had no key time, and listed receipts in the expiry index of the keys.
inline void merge_times(RowMap& rows) {
  untag_receipts(rows);
  for (auto& [key, value] : std::exchange(rows, {})) {
    const bool is_retention = static_cast<RowKind>(key.front()) == RowKind::retention;
    rows[is_retention ? row_key(RowKind::expiry, key.substr(1)) : key] = value;
  }
  SharedBytes& stored = rows.at(row_key(RowKind::state));
  StateRow state = from_bytes<StateRow>(stored).value();
  state.anchor = {};
  stored = SharedBytes(to_bytes(state));
}

}  // namespace ouro::strong::fake
