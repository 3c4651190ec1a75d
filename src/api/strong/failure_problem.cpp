#include "api/strong/failure_problem.hpp"

#include <array>
#include <string>

namespace ouro::api {
namespace {

struct StrongProblem {
  strong::FailureCode failure;
  unsigned status;
  const char* code;
};

Problem problem_for(strong::FailureCode code, const std::string& detail) {
  using Code = strong::FailureCode;
  static constexpr auto problems = std::to_array<StrongProblem>({
      {Code::invalid_argument, 400, "invalid_argument"},
      {Code::not_strong, 400, "cas_needs_strong"},
      {Code::bad_ttl, 400, "bad_ttl"},
      {Code::forbidden, 403, "forbidden"},
      {Code::lease_not_found, 404, "lease_not_found"},
      {Code::lock_not_found, 404, "not_found"},
      {Code::lock_held, 409, "lock_held"},
      {Code::not_a_number, 409, "not_a_number"},
      {Code::quota_exceeded, 409, "quota_exceeded"},
      {Code::invalid_item, 409, "not_a_document"},
      {Code::not_a_document, 409, "not_a_document"},
      {Code::wrong_type, 409, "wrong_type"},
      {Code::no_table, 409, "wrong_type"},
      {Code::unique_violation, 409, "unique_violation"},
      {Code::index_failed, 409, "index_failed"},
      {Code::index_building, 503, "index_building"},
      {Code::unknown_index, 404, "unknown_index"},
      {Code::bad_query, 400, "bad_body"},
      {Code::overflow, 409, "overflow"},
      {Code::too_many, 409, "too_many"},
      {Code::cursor_too_old, 410, "cursor_too_old"},
      {Code::fenced, 412, "fenced"},
      {Code::precondition_failed, 412, "precondition_failed"},
      {Code::value_too_large, 413, "value_too_large"},
      {Code::txn_too_large, 413, "txn_too_large"},
      {Code::key_reused, 422, "idempotency_key_reused"},
      {Code::no_leader, 503, "no_leader"},
      {Code::quorum_not_met, 503, "quorum_not_met"},
      {Code::overloaded, 503, "overloaded"},
      {Code::key_busy, 503, "key_busy"},
      {Code::expiry_unconfirmed, 503, "expiry_unconfirmed"},
      {Code::restoring, 503, "restoring"},
      {Code::timeout, 504, "timeout"},
      {Code::no_space, 507, "no_space"},
      {Code::storage, 500, "storage"},
  });
  for (const StrongProblem& each : problems)
    if (each.failure == code) return {each.status, each.code, detail};
  return {500, "internal", detail};
}

}  // namespace

Problem problem_of(const strong::Failure& failure) {
  Problem problem = problem_for(failure.code, failure.detail);
  problem.retryable = failure.retryable();
  problem.indeterminate = failure.indeterminate;
  if (problem.status == 503) problem.retry_after = 1;
  return problem;
}

}  // namespace ouro::api
