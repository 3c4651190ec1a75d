#include "net/peer/host_resolver.hpp"

#include "tests/net/peer_test_node.hpp"
#include "tests/support/catch.hpp"

#include <atomic>
#include <future>
#include <optional>
#include <thread>

namespace ouro::net::host_resolver_test {
namespace {

/// Resolves every name to loopback; names that begin with "slow" only after release().
struct FakeDns {
  void release() { gate.set_value(); }

  std::promise<void> gate;
  std::shared_ptr<std::atomic<int>> lookups = std::make_shared<std::atomic<int>>(0);
  HostResolver resolver{[opened = gate.get_future().share(),
                         count = lookups](const std::string& host) -> HostResolver::Addresses {
    ++*count;
    if (host.starts_with("slow")) opened.wait();
    return std::vector<asio::ip::address>{asio::ip::address_v4::loopback()};
  }};
};

Task<void> call_by_name(TestNode& from, NodeId to, std::optional<Result<Message>>& reply) {
  const Instant deadline = from.clock.now() + std::chrono::seconds(30);
  Message request = message_of("hello");
  reply = co_await from.transport.call(to, PeerLane::foreground, std::move(request), deadline);
}

TEST_CASE("a peer whose name resolves slowly does not delay another peer") {
  FakeDns dns;
  PeerOptions options;
  options.resolver = &dns.resolver;
  options.silence_max = std::chrono::seconds(30);
  TestLoop loop;
  Echo echo;
  std::optional<Result<Message>> slow_reply, fast_reply;
  TestNode one(loop, NodeId(1), options);
  TestNode slow(loop, NodeId(2));
  TestNode fast(loop, NodeId(3));
  slow.transport.serve(echo);
  fast.transport.serve(echo);
  one.transport.set_addresses({{slow.id, "slow", slow.port}, {fast.id, "fast", fast.port}});
  loop.spawn(call_by_name(one, slow.id, slow_reply));
  loop.run(call_by_name(one, fast.id, fast_reply));
  CHECK(fast_reply.value().has_value());
  CHECK_FALSE(slow_reply.has_value());
  dns.release();
  loop.run_until([&] { return slow_reply.has_value(); });
  CHECK(slow_reply.value().has_value());
}

TEST_CASE("requests for one name share a lookup, and a cancelled one is not called back") {
  FakeDns dns;
  std::atomic<bool> cancelled_called = false;
  std::promise<bool> resolved;
  auto cancelled = dns.resolver.resolve("slow", [&](const auto&) { cancelled_called = true; });
  const auto kept =
      dns.resolver.resolve("slow", [&](const auto& found) { resolved.set_value(!!found); });
  cancelled.reset();
  dns.release();
  CHECK(resolved.get_future().get());
  CHECK_FALSE(cancelled_called);
  CHECK(*dns.lookups == 1);
}

TEST_CASE("the number of names in progress is bounded") {
  FakeDns dns;
  for (std::size_t i = 0; i < HostResolver::lookups_max; ++i)
    static_cast<void>(dns.resolver.resolve("slow" + std::to_string(i), [](const auto&) {}));
  std::optional<ErrorCode> error;
  static_cast<void>(dns.resolver.resolve("another", [&](const HostResolver::Addresses& found) {
    if (!found) error = found.error().code;
  }));
  CHECK(error == ErrorCode::busy);
  dns.release();
}

}  // namespace
}  // namespace ouro::net::host_resolver_test
