#include "api/admin/cluster_problem.hpp"

namespace ouro::api {

Problem problem_of(const Error& error, bool changes) {
  switch (error.code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::denied:
    case ErrorCode::unsupported:
      return Problem(422, "refused", error.message);
    case ErrorCode::not_found:
      return Problem(404, "unknown_node", error.message);
    case ErrorCode::busy:
    case ErrorCode::exists:
      return Problem(409, std::string(name(error.code)), error.message);
    case ErrorCode::stale_epoch:
      return Problem(409, "stale", error.message);
    case ErrorCode::would_block: {
      Problem problem(503, "overloaded", error.message);
      problem.retryable = true;
      problem.retry_after = 1;
      return problem;
    }
    case ErrorCode::timeout:
    case ErrorCode::not_leader:
    case ErrorCode::closed:
    case ErrorCode::unreachable: {
      Problem problem(503, "no_leader", error.message);
      problem.retryable = true;
      problem.retry_after = 1;
      return problem;
    }
    default:
      break;
  }
  const bool lost = error.code == ErrorCode::connection_lost;
  Problem problem(lost ? 504 : 500, lost ? "outcome_unknown" : std::string(name(error.code)),
                  error.message);
  problem.indeterminate = changes;
  problem.retryable = !changes;
  return problem;
}

}  // namespace ouro::api
