// The limits of a transaction that depend on the type of its bucket.
#pragma once

#include "strong/model/rows.hpp"
#include "strong/request.hpp"

#include <cstddef>

namespace ouro::strong {

/// The defaults are for a bucket of values. request.hpp says what each counts.
struct TxnLimits {
  std::size_t value_size = strong_value_size_max;
  std::size_t read_size = txn_read_size_max;
  std::size_t write_size = txn_write_size_max;
  std::size_t request_size = txn_request_size_max;
  std::size_t json_size = txn_json_size_max;
  ShardTime receipt_ms = receipt_retention_ms;
};

/// Of the bytes written and returned together, which its receipt puts into one log entry.
constexpr std::size_t txn_logged_size_max = write_size_max - (std::size_t{1} << 20);

/// The result is a constant.
const TxnLimits& limits_of(const cluster::BucketProperties& bucket);

}  // namespace ouro::strong
