#include "client/sdk/retry.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sdk {

FailedAttempt classify(const ErrorDocument& document) {
  using Retry = FailedAttempt::Retry;
  const bool from_node = !document.code.empty();
  const unsigned status = document.status;
  // A proxy's 5xx and a node's unexpected failure say nothing about how far the write got.
  const bool unknown =
      document.indeterminate || document.code == "internal" || (!from_node && status >= 500);
  Failure failure{unknown ? Failure::Kind::outcome_unknown : Failure::Kind::not_applied,
                  document.code, document.detail, status};
  if (!from_node) {
    failure.code = "bad_response";
    failure.message = "HTTP status " + std::to_string(status) + " without an Ouro error document";
  }
  if (document.code == "attempt_too_old") return {std::move(failure), Retry::never, document.birth};
  if (unknown || document.retryable || status == 408 || status == 429 ||
      document.code == "wrong_cluster")
    return {std::move(failure), Retry::later};
  const bool this_node_only =
      !from_node || document.code == "read_only" || document.code == "foreign_host";
  return {std::move(failure), this_node_only ? Retry::elsewhere : Retry::never};
}

FailedAttempt classify(const Error& error) {
  using Retry = FailedAttempt::Retry;
  Failure failure{Failure::Kind::not_applied, std::string(name(error.code)), error.message};
  if (error.code == ErrorCode::invalid_argument) return {std::move(failure), Retry::never};
  if (error.code == ErrorCode::untrusted) return {std::move(failure), Retry::elsewhere};
  if (error.code == ErrorCode::unreachable) return {std::move(failure), Retry::later};
  failure.kind = Failure::Kind::outcome_unknown;
  if (error.code == ErrorCode::timeout || error.code == ErrorCode::connection_lost)
    return {std::move(failure), Retry::later};
  failure.code = "bad_response";
  return {std::move(failure), Retry::elsewhere};
}

bool suggests_cut_off(const Failure& failure) {
  const std::string& code = failure.code;
  return code == "quorum_not_met" || code == "no_leader" || code == "auth_unavailable" ||
         code == "timeout" || code == "connection_lost";
}

bool needs_reconnect(const Failure& failure, bool long_poll) {
  return suggests_cut_off(failure) || failure.code == "wrong_cluster" ||
         (long_poll && failure.code == "overloaded");
}

bool suspends_node(const Failure& failure, bool long_poll) {
  if (failure.code == "overloaded") return long_poll;
  // These are about the bucket.
  if (failure.code == "index_building" || failure.code == "restoring") return false;
  return failure.status != 409 && failure.status != 429;
}

Milliseconds backoff_limit(unsigned failures) {
  return std::min(Milliseconds(10 << std::min(failures, 7U)), Milliseconds(1000));
}

Milliseconds routed_attempt_limit(Milliseconds call_timeout, bool reads_key,
                                  Milliseconds round_trip) {
  const Milliseconds limit =
      reads_key ? std::min(call_timeout / 4, Milliseconds(500) + 4 * round_trip) : call_timeout / 2;
  return std::max(limit, Milliseconds(1));
}

Failure invalid_call(std::string message) {
  return {Failure::Kind::not_applied, "invalid_argument", std::move(message)};
}

}  // namespace ouro::sdk
