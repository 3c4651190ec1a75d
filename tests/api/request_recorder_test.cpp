#include "api/http/request_recorder.hpp"

#include "api/strong/strong_call.hpp"
#include "tests/support/catch.hpp"

namespace ouro::api::request_recorder_test {
namespace {

using kv::Ended;

Ended ended(kv::FailureCode code) {
  return operation_status(kv::Outcome<int>(kv::Failure{code, ""})).ended;
}

OperationStatus status(strong::FailureCode code, bool indeterminate = false) {
  return operation_status(strong::Outcome<int>(strong::Failure{code, "", indeterminate}));
}

Ended ended(strong::FailureCode code) { return status(code).ended; }

TEST_CASE("a failure of either store counts as what the client can do about it") {
  CHECK(ended(kv::FailureCode::bad_context) == Ended::refused);
  CHECK(ended(kv::FailureCode::quorum_not_met) == Ended::unavailable);
  CHECK(ended(kv::FailureCode::stale_epoch) == Ended::unavailable);
  CHECK(ended(kv::FailureCode::timeout) == Ended::timeout);
  CHECK(ended(kv::FailureCode::overloaded) == Ended::overloaded);
  CHECK(ended(kv::FailureCode::no_space) == Ended::failed);
  CHECK(ended(strong::FailureCode::precondition_failed) == Ended::refused);
  CHECK(ended(strong::FailureCode::lock_not_found) == Ended::ok);
  CHECK(ended(strong::FailureCode::no_leader) == Ended::unavailable);
  CHECK(ended(strong::FailureCode::key_busy) == Ended::overloaded);
  CHECK(ended(strong::FailureCode::storage) == Ended::failed);
}

TEST_CASE("a strong write that may have taken effect counts as indeterminate") {
  CHECK(status(strong::FailureCode::timeout, true).indeterminate);
  CHECK_FALSE(status(strong::FailureCode::timeout).indeterminate);
}

}  // namespace
}  // namespace ouro::api::request_recorder_test
