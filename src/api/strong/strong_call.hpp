// What all routes of strong buckets share: the target of a call, and its failures as problems.
#pragma once

#include "api/http/request_recorder.hpp"
#include "api/http/route.hpp"
#include "api/strong/failure_problem.hpp"
#include "strong/service.hpp"

#include <string_view>

namespace ouro::api {

/// The bucket and the deadline. Problems: cas_needs_strong, and bad_parameter for a bad timeout or
/// a parameter of eventually consistent buckets.
Checked<strong::Target> strong_target(const Call& call);

strong::Caller strong_caller(const Call& call);
strong::Caller strong_caller(const Call& call, std::string_view bucket);

/// Executes a transaction, and records it under its first key.
Task<strong::Outcome<strong::TxnResult>> execute_recorded(const Call& call, strong::Target target,
                                                          strong::Txn txn);

template <class Value>
OperationStatus operation_status(const strong::Outcome<Value>& outcome) {
  return outcome ? OperationStatus() : operation_status(problem_of(outcome.error()));
}

/// The problem's response; for a failed precondition, with the current ETag.
HttpResponse failure_response(const strong::Failure& failure, const Asked& asked);
/// The same for a call that may name a lease. If it is another user's, the denial is audited.
HttpResponse failure_response(const strong::Failure& failure, const Call& call);
/// Only that audit record.
void audit_lease_denial(const strong::Failure& failure, const Call& call, std::string_view bucket);

}  // namespace ouro::api
