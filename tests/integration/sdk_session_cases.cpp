// The sessions from which the C++ client makes its idempotency keys.
#include "client/sdk/write_session.hpp"
#include "tests/integration/sdk_fixture.hpp"
#include "tests/support/catch.hpp"

#include <sys/wait.h>
#include <unistd.h>
#include <ouro/client.hpp>

#include <string>
#include <vector>

namespace ouro::sdk::sdk_session_cases {

using namespace sdk_fixture;

/// As FaultProxy.sessions().
std::string sessions() { return raw("POST", "/control/sessions"); }

TEST_CASE("the most recently released session is reused, with a higher birth", "[sessions]") {
  SessionPool pool;
  const Session first = pool.acquire(1000, 1), second = pool.acquire(1000, 255);
  CHECK(WriteAttempts(second).key() == "o1.00000000000000ff.1000");
  pool.release(first);
  pool.release(second);
  CHECK(WriteAttempts(pool.acquire(900, 3)).key() == "o1.00000000000000ff.1001");
  CHECK(WriteAttempts(pool.acquire(2000, 3)).key() == "o1.0000000000000001.2000");
  pool.release({4, 5'000'000});
  CHECK(pool.acquire(2000, 3).id == 3);
}

TEST_CASE("births follow the cluster's time, but not a slow response", "[sessions]") {
  SessionPool pool;
  pool.observe(5000, 1000, 9000);
  CHECK(pool.acquire(9000, 1).birth == 9000);
  pool.observe(50'000, 10'000, 10'100);
  CHECK(pool.acquire(10'100, 1).birth == 50'000);
  pool.observe(100, 20'000, 20'100);
  CHECK(pool.acquire(20'100, 1).birth == 200);
}

TEST_CASE("a session is abandoned after an indeterminate attempt only", "[sessions]") {
  const Bucket bucket = proxied("eventual");
  script("pass refuse pass drop pass*");
  for (int i = 0; i < 4; ++i) CHECK(verdict(bucket.put("session", "v")) == "ok");
  CHECK(sessions() == "a1 a2 a2r a3 a3r b4");
}

TEST_CASE("a write that is too old gets a new key, unless it may have been applied", "[sessions]") {
  const Bucket bucket = proxied("eventual");
  script("too_old pass");
  CHECK(verdict(bucket.put("session", "v")) == "ok");
  CHECK(sessions() == "a1 b2");
  script("lose too_old");
  CHECK(verdict(bucket.put("session", "v")) == "outcome unknown: attempt_too_old");
  CHECK(sessions() == "a1 a1r");
  script("too_old");
  CHECK(verdict(bucket.put("session", "v", {.idempotency_key = "mine"})) ==
        "outcome unknown: attempt_too_old");
  CHECK(sessions() == "a1r");
}

TEST_CASE("the writes of a batch share a session, and follow the same rules", "[sessions]") {
  const Bucket bucket = proxied("eventual");
  const std::vector<Operation> puts{Operation::put("one", "v"), Operation::put("two", "v")};
  script("pass item_too_old pass item_unknown item_too_old pass");
  CHECK(verdict(bucket.batch(puts).back()) == "ok");
  CHECK(verdict(bucket.batch(puts).back()) == "ok");
  CHECK(verdict(bucket.batch(puts).back()) == "outcome unknown: attempt_too_old");
  CHECK(verdict(bucket.put("one", "v")) == "ok");
  CHECK(sessions() == "a1 a2 a3 a4 b5 c6 a7 a8 a7r a8r d9");
}

TEST_CASE("a child process does not use its parent's session", "[sessions]") {
  const Bucket bucket = proxied("eventual");
  CHECK(verdict(bucket.put("session", "v")) == "ok");
  const pid_t child = ::fork();
  if (child == 0) ::_exit(bucket.put("session", "v") ? 0 : 1);
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  CHECK(verdict(bucket.put("session", "v")) == "ok");
  CHECK(sessions() == "a1 b2 a3");
}

}  // namespace ouro::sdk::sdk_session_cases
