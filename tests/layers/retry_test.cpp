// What the client library concludes from a failed attempt.
#include "client/sdk/retry.hpp"

#include "tests/support/catch.hpp"

namespace ouro::sdk::retry_test {
namespace {

using enum Failure::Kind;

TEST_CASE("a write without a response is called not applied only if it was never sent") {
  for (const ErrorCode code : {ErrorCode::unreachable, ErrorCode::untrusted})
    CHECK(classify(Error{code, "failed"}).failure.kind == not_applied);
  for (const ErrorCode code : {ErrorCode::timeout, ErrorCode::connection_lost})
    CHECK(classify(Error{code, "failed"}).failure.kind == outcome_unknown);
}

TEST_CASE("a server error leaves the outcome unknown unless a node rules the write out") {
  ErrorDocument refusal{503, "quorum_not_met"};
  CHECK(classify(refusal).failure.kind == not_applied);
  refusal.indeterminate = true;
  CHECK(classify(refusal).failure.kind == outcome_unknown);
  CHECK(classify(ErrorDocument{500, "internal"}).failure.kind == outcome_unknown);
  CHECK(classify(ErrorDocument{503}).failure.kind == outcome_unknown);
}

}  // namespace
}  // namespace ouro::sdk::retry_test
