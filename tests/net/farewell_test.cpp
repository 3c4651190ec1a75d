// A node that ends: clients and peers get what they asked for, and go elsewhere with the rest.
#include "runtime/reply.hpp"
#include "tests/net/http_fixture.hpp"
#include "tests/net/peer_test_node.hpp"
#include "tests/support/catch.hpp"

#include <future>
#include <optional>
#include <string>

namespace ouro::net::farewell_test {
namespace {

using namespace std::chrono_literals;
using namespace http_test;

Task<void> ask(TestNode& from, NodeId to, std::optional<Result<Message>>& answer) {
  const Instant deadline = from.clock.now() + Duration(30s);
  Message request = message_of("hello");
  answer = co_await from.transport.call(to, PeerLane::foreground, std::move(request), deadline);
}

TEST_CASE("a peer that ends answers what it was asked, and is asked nothing more") {
  TestLoop loop;
  Holding holding;
  TestNode one(loop, NodeId(1));
  TestNode two(loop, NodeId(2));
  two.transport.serve(holding);
  one.transport.set_addresses({two.address()});
  std::optional<Result<Message>> before, after;
  loop.spawn(ask(one, NodeId(2), before));
  loop.run_until([&] { return holding.held.size() == 1; });

  two.transport.turn_away();
  loop.run_until([&] { return !one.transport.reachable(NodeId(2)); });
  loop.run(ask(one, NodeId(2), after));
  REQUIRE_FALSE(*after);
  CHECK(after->error().code == ErrorCode::unreachable);  // so another may be asked instead
  CHECK_FALSE(before);

  holding.answer_all_backwards();
  const Instant never = two.clock.now() + Duration(1h);
  loop.run(two.transport.wait_for_peers(never));
  loop.run_until([&] { return before.has_value(); });
  CHECK(before->has_value());
}

TEST_CASE("a peer that ends is not waited for once nobody waits for it") {
  TestLoop loop;
  Echo echo;
  TestNode one(loop, NodeId(1));
  TestNode two(loop, NodeId(2));
  two.transport.serve(echo);
  one.transport.set_addresses({two.address()});
  std::optional<Result<Message>> answer;
  loop.run(ask(one, NodeId(2), answer));
  REQUIRE(*answer);
  two.transport.turn_away();
  const Instant never = two.clock.now() + Duration(1h);
  loop.run(two.transport.wait_for_peers(never));
  CHECK_FALSE(one.transport.reachable(NodeId(2)));
}

TEST_CASE("a peer that comes back to one loop is back for all") {
  TestLoop loop;
  PeerOptions patient;
  patient.backoff_min = patient.backoff_max = 1h;  // no loop finds it by itself
  TestNode first(loop, NodeId(1), patient);
  TestNode second(loop, NodeId(1), patient);  // another loop of the same node
  first.transport.tell_arrivals_to(second.transport);
  const std::uint16_t port = loop.unused_port();
  second.transport.set_addresses({PeerAddress{NodeId(2), "127.0.0.1", port}});
  loop.run_until([&] { return !second.transport.reachable(NodeId(2)); });

  TestNode two(loop, NodeId(2), patient, 1, port);
  first.transport.set_addresses({two.address()});
  two.transport.set_addresses({first.address()});
  loop.run_until([&] { return second.transport.reachable(NodeId(2)); });
  CHECK(second.transport.counters().connections_opened.value() == 1);
}

TEST_CASE("a server that says farewell serves on, and lets every client connect anew") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send(get("/before"));
  raw.read_until("/before");
  fixture.on_loop([&] { fixture.server().say_farewell(); });
  raw.send(get("/1") + get("/2"));  // what was sent ahead is answered as well
  const std::string text = raw.read_to_end();
  CHECK(text.find("\r\n\r\n/1") != text.npos);
  CHECK(text.find("\r\n\r\n/2") != text.npos);
  CHECK(text.find("Connection: close\r\n") > text.find("\r\n\r\n/1"));
  CHECK(raw.closed());
  const auto anew = fetch(fixture.request("/after"));
  REQUIRE(anew);
  CHECK(anew->status == 200);
}

/// Stops the server while its loop has not seen yet what `arrives` has sent.
std::future<void> stop_after(Fixture& fixture, const std::function<void()>& arrives) {
  const auto stopped = std::make_shared<std::promise<void>>();
  fixture.on_loop([&] {
    arrives();
    asio::co_spawn(fixture.loop(), fixture.server().stop(fixture.clock().now() + 20s),
                   [stopped](std::exception_ptr) { stopped->set_value(); });
  });
  return stopped->get_future();
}

TEST_CASE("a request that arrives just before its server stops is answered") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send(get("/before"));
  raw.read_until("/before");
  const std::future<void> stopped = stop_after(fixture, [&] { raw.send(get("/last")); });
  const std::string text = raw.read_to_end();
  CHECK(starts_with_status(text, 200));
  CHECK(text.find("\r\n\r\n/last") != text.npos);
  CHECK(stopped.wait_for(20s) == std::future_status::ready);
}

TEST_CASE("a client that connects just before the server stops is served") {
  Fixture fixture;
  std::optional<Raw> raw;
  const std::future<void> stopped = stop_after(fixture, [&] {
    raw.emplace(fixture.port());
    raw->send(get("/last"));
  });
  CHECK(raw->read_to_end().find("\r\n\r\n/last") != std::string::npos);
  CHECK(stopped.wait_for(20s) == std::future_status::ready);
}

}  // namespace
}  // namespace ouro::net::farewell_test
