#include "api/http/request_recorder.hpp"

#include "api/strong/strong_call.hpp"
#include "api/usage/request_profile.hpp"
#include "tests/api/bench.hpp"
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

TEST_CASE("a request spans its operations, and is named after the slowest") {
  using namespace std::chrono_literals;
  RequestProfile profile;
  CHECK(profile.add(kv::Operation::get, Ended::ok, {.queue = 5ms, .coordinate = 1ms}));
  CHECK(profile.add(kv::Operation::put, Ended::timeout, {.queue = 4ms, .coordinate = 9ms}));
  CHECK_FALSE(profile.add(kv::Operation::get, Ended::ok, {.queue = 13ms, .coordinate = 2ms}));
  CHECK(profile.stages.queue == 4ms);
  CHECK(profile.elapsed() == 15ms);
  CHECK(profile.ended == Ended::timeout);
}

TEST_CASE("a client that polls an empty bucket causes few further reads") {
  Bench bench;
  bench.peers.all_there = true;  // otherwise no bucket is called empty
  for (int i = 0; i < 100; ++i) bench.ask(HttpMethod::get, "/v1/kv/jobs");
  CHECK(bench.lister.asked.size() == 110);
}

}  // namespace
}  // namespace ouro::api::request_recorder_test
