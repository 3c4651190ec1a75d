// Rejects the retry of a write that a bucket may have applied before its conversion.
#pragma once

#include "api/http/problem.hpp"
#include "api/http/services.hpp"
#include "runtime/task.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// False if a write with this idempotency key, which may be empty, needs no problem_with_retry().
bool may_be_fenced(const Services& with, std::string_view bucket, std::string_view key);

/// attempt_too_old; restoring during a conversion; or the failure to read the fence's list. The
/// views must outlive the task.
Task<std::optional<Problem>> problem_with_retry(const Services& with, std::string_view bucket,
                                                std::string_view key, Instant deadline);

/// Where the list has the request with this kv::fenced_request_name().
std::string fenced_request_key(std::string_view bucket, std::string_view name);

}  // namespace ouro::api
