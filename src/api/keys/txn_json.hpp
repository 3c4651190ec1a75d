// Makes transactions of strong buckets from JSON bodies and from operations on keys. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "strong/request.hpp"

#include <string_view>

namespace ouro::api {

struct KeyRequest;

/// Problems: bad_body for a missing, mistyped or unknown field; bad_ttl, txn_too_large and
/// value_too_large.
Checked<strong::Txn> parse_txn(std::string_view body);

/// Receipts hold a hash of the encoded transaction. A request must therefore set the same members
/// in every release, or its retry after an upgrade fails.
strong::Operation shard_operation(const KeyRequest& request);

}  // namespace ouro::api
