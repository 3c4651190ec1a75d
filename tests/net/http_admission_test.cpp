// Which connections and bodies the server accepts, and which of them wait.
#include "tests/net/http_fixture.hpp"
#include "tests/support/catch.hpp"

#include <atomic>
#include <functional>
#include <optional>
#include <string>

namespace ouro::net::http_test::http_admission_test {
namespace {

constexpr std::size_t budget_bytes = 100'000;

std::string upload_head(const std::string& target, const std::string& framing) {
  return "PUT " + target + " HTTP/1.1\r\nHost: a\r\n" + framing + "\r\n\r\n";
}

/// A server whose whole body budget is held by a client that has not sent its body yet.
struct ExhaustedBudget {
  explicit ExhaustedBudget(const std::string& target = "/first") {
    holder.send(upload_head(target, "Content-Length: 100000\r\nExpect: 100-continue"));
    REQUIRE(starts_with_status(holder.read_until("\r\n\r\n"), 100));
  }

  HttpServerOptions options() const {
    HttpServerOptions made;
    made.body_budget = budget;
    made.body_grace = 60s;
    made.sweep_interval = 5ms;
    return made;
  }

  void finish_holder() {
    holder.send(std::string(budget_bytes, 'h'));
    CHECK(starts_with_status(holder.read_until("/first"), 200));
  }

  static bool eventually(const std::function<bool()>& holds) {
    const auto limit = std::chrono::steady_clock::now() + 20s;
    while (!holds() && std::chrono::steady_clock::now() < limit) std::this_thread::yield();
    return holds();
  }

  BodyBudget budget{budget_bytes};
  Fixture fixture{options()};
  Raw holder{fixture.port()};
};

TEST_CASE("a body that does not fit the budget waits and is then served") {
  const std::string body = std::string(49'999, 'w') + "!";
  for (const std::string& request :
       {upload_head("/echo", "Content-Length: 50000") + body,
        upload_head("/echo", "Transfer-Encoding: chunked") + "c350\r\n" + body + "\r\n0\r\n\r\n"}) {
    ExhaustedBudget server;
    Raw waiter(server.fixture.port());
    waiter.send(request + get("/next"));
    REQUIRE(server.eventually([&] { return server.budget.waiting() == 1; }));
    server.finish_holder();
    const std::string responses = waiter.read_until("/next");
    CHECK(starts_with_status(responses, 200));
    CHECK(responses.contains(body));
    CHECK(server.budget.used() == 0);
  }
}

TEST_CASE("small bodies do not wait for large ones") {
  ExhaustedBudget server;
  Raw raw(server.fixture.port());
  raw.send(upload_head("/echo", "Content-Length: 3") + "one");
  raw.send(upload_head("/echo", "Transfer-Encoding: chunked") + "3\r\ntwo\r\n0\r\n\r\n");
  CHECK(raw.read_until("two").ends_with("two"));
  CHECK(server.budget.used() == budget_bytes);
}

TEST_CASE("a body that waits until its timeout is rejected without being asked for") {
  ExhaustedBudget server;
  Raw waiter(server.fixture.port());
  waiter.send(upload_head("/hurried", "Content-Length: 50000\r\nExpect: 100-continue"));
  CHECK(starts_with_status(waiter.read_to_end(), 503));
  CHECK(server.budget.waiting() == 0);
}

TEST_CASE("a body that is still arriving after its timeout gives way to one that waits") {
  ExhaustedBudget server("/hurried");
  Raw waiter(server.fixture.port());
  waiter.send(upload_head("/second", "Content-Length: 50000") + std::string(50'000, 'w'));
  CHECK(starts_with_status(server.holder.read_to_end(), 408));
  CHECK(starts_with_status(waiter.read_until("/second"), 200));
}

TEST_CASE("a server that is destroyed returns what its connections reserved") {
  std::optional<ExhaustedBudget> server(std::in_place);
  const BodyBudget budget = server->budget;
  Raw waiter(server->fixture.port());
  waiter.send(upload_head("/echo", "Content-Length: 50000"));
  REQUIRE(server->eventually([&] { return budget.waiting() == 1; }));
  server.reset();
  CHECK(budget.used() + budget.waiting() == 0);
}

TEST_CASE("over the connection limit a monitoring request is served and others are counted") {
  std::atomic<int> rejected = 0;
  HttpServerOptions options;
  options.connections_max = 1;
  options.is_monitoring = [](const HttpHead& head) { return head.target == "/health"; };
  options.rejected = [&rejected](ConnectionLimit) { ++rejected; };
  Fixture fixture(options);
  Raw first(fixture.port());
  first.send(get("/1"));
  first.read_until("/1");
  Raw probe(fixture.port());
  probe.send(get("/health") + get("/smuggled"));
  const std::string response = probe.read_to_end();
  CHECK(starts_with_status(response, 200));
  CHECK(response.ends_with("/health"));
  CHECK(rejected == 0);
  CHECK(fetch(fixture.request("/data"))->status == 503);
  CHECK(starts_with_status(Raw(fixture.port()).read_to_end(), 503));
  CHECK(rejected == 2);
}

TEST_CASE("empty lines before a request line are ignored, up to a limit") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send("\r\n" + upload_head("/echo", "Content-Length: 3") + "one\r\n\r");
  CHECK(starts_with_status(raw.read_until("one"), 200));
  raw.send("\n" + get("/two"));
  CHECK(starts_with_status(raw.read_until("/two"), 200));
  for (int i = 0; i < 20; ++i) raw.send("\r\n");
  CHECK(starts_with_status(raw.read_to_end(), 400));
}

TEST_CASE("a stream that fails does not end cleanly for an HTTP/1.0 client") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send("GET /stream/fails/1 HTTP/1.0\r\n\r\n");
  raw.read_to_end();
  CHECK_FALSE(raw.closed());
}

}  // namespace
}  // namespace ouro::net::http_test::http_admission_test
