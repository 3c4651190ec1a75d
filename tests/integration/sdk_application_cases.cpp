// What long-running programs need from the C++ client: fork(), closing watches, leases, bucket
// creation, timeouts and logging. See sdk_cases.cpp for the cluster.
#include "tests/integration/sdk_fixture.hpp"
#include "tests/support/catch.hpp"

#include <ouro/client.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <future>
#include <optional>
#include <vector>

namespace ouro::sdk::sdk_application_cases {

using namespace std::chrono_literals;
using namespace sdk_fixture;

ClientOptions proxy_options() {
  script("pass*");
  return {.nodes = "http://127.0.0.1:" + setting("PROXY_PORT"),
          .token = setting("TOKEN"),
          .discover = false,
          .timeout = 10min,
          .attempt_timeout = 1min};
}

/// Whether `work` returns true in a child process.
template <class Work>
bool succeeds_in_child(Work work) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    ::_exit(work() ? 0 : 1);
  }
  int status = -1;
  return child > 0 && ::waitpid(child, &status, 0) == child && status == 0;
}

TEST_CASE("a forked child leaves its parent's lock, lease and connection alone") {
  const Bucket bucket = proxied("strong");
  std::optional<Lock> lock(Lock::acquire(bucket, "forked", {.ttl = 300s}).value());
  std::optional<Lease> lease(Lease::grant(bucket, {.ttl = 300s}).value());
  script("pass*");
  CHECK(succeeds_in_child([&] {
    const bool right = !lock->held() && !lease->held() && lock->fenced().put("forked", "child");
    lock.reset();
    lease.reset();
    return right;
  }));
  CHECK(verdict(lock->fenced().put("forked", "parent", {.lease = lease->id()})) == "ok");
  CHECK(seen() == "2 2 2");
  CHECK(lock->held());
}

TEST_CASE("closing a watch or its client ends a blocked call, and the client remains usable") {
  for (const std::string action : {"pass*", "hang*", "refuse*"}) {
    CAPTURE(action);
    const Client client = Client::open(proxy_options()).value();
    const Bucket bucket = client.bucket("strong");
    Watch first = bucket.watch({.prefix = "closed"}).value();
    Watch second = bucket.with_timeout(5min).watch({.prefix = "closed"}).value();
    script(action);
    auto first_end = std::async(std::launch::async, [&] { return verdict(first.next(2min)); });
    auto second_end = std::async(std::launch::async, [&] { return verdict(second.next(2min)); });
    CHECK(first_end.wait_for(200ms) == std::future_status::timeout);
    first.close();
    CHECK(first_end.wait_for(8s) == std::future_status::ready);
    CHECK(second_end.wait_for(0s) == std::future_status::timeout);
    client.close();
    CHECK(first_end.get() == "not applied: watch_closed");
    CHECK(second_end.get() == "not applied: watch_closed");

    script("pass*");
    bucket.put("closed", action).value();
    CHECK(verdict(first.next(0s)) == "not applied: watch_closed");
    Watch resumed = bucket.watch({.prefix = "closed", .since = first.cursor()}).value();
    CHECK(resumed.next(30s).value().value().key == "closed");
  }
}

TEST_CASE("a lease is renewed in the background, and its keys end with it") {
  const Bucket bucket = direct("strong");
  {
    const Lease lease = Lease::grant(bucket, {.ttl = 4s}).value();
    const Lease unattended = Lease::grant(bucket, {.ttl = 4s, .keep_alive = false}).value();
    bucket.put("member", "v", {.lease = lease.id()}).value();
    CHECK(verdict(unattended.renew()) == "ok");
    CHECK(unattended.wait_until_lost(60s));
    CHECK(verdict(unattended.renew()) == "not applied: lease_not_found");
    CHECK(lease.held());
    CHECK(bucket.get("member").value().exists());
  }
  CHECK(!bucket.get("member").value().exists());
  CHECK(verdict(Lease::grant(direct("eventual"))) == "not applied: cas_needs_strong");
}

TEST_CASE("several clients create one bucket, and a configured bucket is not changed") {
  ClientOptions options = direct_options();
  options.token = setting("ADMIN_TOKEN");
  const Client admin = Client::open(options).value();
  const BucketProperties all{{"conflict", "strong"}, {"ttl", 3600}, {"watch", true}};
  const auto create_and_add = [&] {
    const Outcome<Bucket> bucket = admin.create_bucket("created", all);
    return bucket ? verdict(bucket->add("count", 1)) : verdict(bucket);
  };
  auto other = std::async(std::launch::async, create_and_add);
  CHECK(create_and_add() == "ok");
  CHECK(other.get() == "ok");

  const Client app = Client::open(direct_options()).value();
  CHECK(app.create_bucket("created", {{"conflict", "strong"}}).value().add("count", 1).value() ==
        3);
  CHECK(verdict(admin.create_bucket("created", {{"ttl", 60}})) == "not applied: bucket_exists");
  CHECK(verdict(admin.create_bucket("created", all)) == "ok");
  CHECK(verdict(admin.create_bucket("invalid", {{"n", 99}})) == "not applied: refused");
  CHECK(verdict(app.create_bucket("denied")) == "not applied: forbidden");
}

TEST_CASE("a handle with a timeout of its own gives up on a silent node, and keeps its fence") {
  const Client client = Client::open(proxy_options()).value();
  Lock lock = Lock::acquire(client.bucket("strong"), "hurried", {.ttl = 300s}).value();
  const Bucket hurried = client.bucket("strong").with_timeout(2s);
  script("hang*");
  const auto start = std::chrono::steady_clock::now();
  CHECK(verdict(hurried.get("k")) == "not applied: timeout");
  CHECK(verdict(hurried.batch({Operation::put("k", "v")})[0]) == "outcome unknown: timeout");
  CHECK(verdict(hurried.with_timeout(-1s).get("k")).starts_with("not applied"));
  CHECK(verdict(client.with_timeout(100ms).create_bucket("k")) == "not applied: timeout");
  CHECK(std::chrono::steady_clock::now() - start < 50s);
  script("pass*");
  lock.release().value();
  CHECK(verdict(lock.fenced().with_timeout(30s).put("k", "v")) == "not applied: fenced");
}

TEST_CASE("the log has each attempt and each failure, without keys and values") {
  std::vector<std::string> attempts;
  std::vector<std::string> warnings;
  ClientOptions options = proxy_options();
  options.log = [&](LogLevel level, std::string_view message) {
    (level == LogLevel::debug ? attempts : warnings).emplace_back(message);
  };
  script("lose");
  Client::open(options).value().bucket("eventual").put("secret", "secret").value();
  CHECK(warnings ==
        std::vector{"PUT /v1/kv/eventual/ failed on " + options.nodes + ": connection_lost"});
  REQUIRE(attempts.size() == 2);
  CHECK(attempts[0].starts_with("PUT " + options.nodes + "/v1/kv/eventual/: connection_lost in "));
  CHECK(attempts[1].starts_with("PUT " + options.nodes + "/v1/kv/eventual/: 20"));
}

TEST_CASE("the log has each warning of a node once") {
  std::vector<std::string> warnings;
  ClientOptions options = proxy_options();
  options.log = [&](LogLevel level, std::string_view message) {
    if (level == LogLevel::warning && message.contains("a.b")) warnings.emplace_back(message);
  };
  script("pass*");
  const Bucket bucket = Client::open(options).value().bucket("strong");
  for (int i = 0; i < 2; ++i) bucket.patch("warned", R"({"a.b":1})").value();
  CHECK(warnings.size() == 1);
}

}  // namespace ouro::sdk::sdk_application_cases
