// Parses the JSON bodies of requests to strong buckets. Pure.
//
// A body that is malformed, or has a missing, mistyped or unknown field, is the problem bad_body.
#pragma once

#include "api/http/problem.hpp"
#include "strong/service.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace ouro::api {

/// Room for strong::txn_request_size_max in base64.
constexpr std::uint64_t txn_body_max = std::uint64_t{9} << 20;
/// Of a request for a lease, a lock or a recovery.
constexpr std::uint64_t coordination_body_max = 4 * 1024;

/// Why `patch` is no merge patch of a strong bucket. Other problem: value_too_large.
std::optional<Problem> problem_with_patch(std::string_view patch);

/// {"ttl":SECONDS}. Other problem: bad_ttl.
Checked<std::uint64_t> parse_lease_ttl(std::string_view body);

/// {"lease":ID,"wait"?:SECONDS}
Checked<strong::Acquire> parse_acquire(std::string_view body);

/// {"accept_data_loss"?:BOOLEAN}
Checked<bool> parse_accept_data_loss(std::string_view body);

}  // namespace ouro::api
