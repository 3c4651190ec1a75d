// The C++ client's bound on connections, and its renewed certificates. See sdk_cases.cpp for the
// cluster.
#include "client/sdk/limiter.hpp"
#include "tests/integration/sdk_fixture.hpp"
#include "tests/support/catch.hpp"

#include <ouro/client.hpp>

#include <filesystem>
#include <future>
#include <optional>
#include <vector>

namespace ouro::sdk::sdk_connection_cases {

using namespace sdk_fixture;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

Client bounded_client(std::size_t max_connections) {
  ClientOptions options = direct_options();
  options.nodes = "http://127.0.0.1:" + setting("PROXY_PORT");
  options.discover = false;
  options.max_connections = max_connections;
  return Client::open(options).value();
}

TEST_CASE("a limiter grants its capacity, and a freed permit again", "[connections]") {
  Limiter limiter(2);
  std::optional<Limiter::Permit> first = limiter.acquire({});
  const std::optional<Limiter::Permit> second = limiter.acquire({});
  CHECK((first && second));
  CHECK(!limiter.acquire({}));
  first.reset();
  CHECK(limiter.acquire({}).has_value());
  CHECK(!Client::open({.max_connections = 0}));
}

TEST_CASE("threads share a bounded number of connections", "[connections]") {
  const Bucket bucket = bounded_client(1).bucket("eventual");
  script("pass*");
  std::vector<std::future<std::string>> calls(16);
  for (auto& call : calls)
    call = std::async(std::launch::async, [&bucket] { return verdict(bucket.get("bounded")); });
  for (auto& call : calls) CHECK(call.get() == "ok");
  CHECK(seen() == "16 1 0");
}

TEST_CASE("a full client times out unsent, but serves watches and renewals", "[connections]") {
  const Client client = bounded_client(1);
  script("pass*");
  Lease lease = Lease::grant(client.bucket("strong"), {.ttl = 600s}).value();
  script("hang*", "GET /v1/kv/eventual");
  auto held = std::async(std::launch::async, [&client] {
    return verdict(client.with_timeout(5s).bucket("eventual").get("held"));
  });
  while (seen().starts_with("0 ")) held.wait_for(10ms);
  CHECK(verdict(client.with_timeout(50ms).bucket("eventual").put("queued", "v")) ==
        "not applied: queue_timeout");
  CHECK(verdict(lease.renew()) == "ok");
  CHECK(verdict(client.with_timeout(2s).bucket("eventual").watch()) == "ok");
  CHECK(held.get() == "not applied: timeout");
  script("pass*");
  CHECK(client.bucket("eventual").get("queued").value().values.empty());
}

TEST_CASE("a call waits for a certificate whose renewal is half done", "[connections]") {
  const fs::path folder = fs::path(setting("FOLDER")) / "renewed";
  fs::create_directories(folder);
  fs::copy_file(setting("CERT"), folder / "cert");
  fs::copy_file(setting("KEY"), folder / "key");
  ClientOptions options{
      .nodes = setting("SEED"), .ca_file = setting("CA"), .cert_file = "cert", .key_file = "key"};
  options.log = [&folder](LogLevel level, std::string_view) {
    if (level == LogLevel::warning)
      fs::copy_file(setting("KEY"), folder / "key", fs::copy_options::overwrite_existing);
  };
  const fs::path before = fs::current_path();
  fs::current_path(folder);
  const Client client = Client::open(options).value();
  fs::current_path(before);
  CHECK(verdict(client.bucket("eventual").put("renewed", "1")) == "ok");
  fs::resize_file(folder / "key", 10);
  client.close();
  CHECK(verdict(client.bucket("eventual").put("renewed", "2")) == "ok");
}

}  // namespace ouro::sdk::sdk_connection_cases
