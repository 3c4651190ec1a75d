// Mutual TLS between nodes: the modes, foreign certificates, and banned keys.
#include "net/tls/tls_endpoint.hpp"
#include "tests/net/peer_test_node.hpp"
#include "tests/net/tls_fixture.hpp"

#include <optional>

namespace ouro::net::peer_tls_test {
namespace {

using namespace std::chrono_literals;
using namespace tls_fixture;

enum class Mode { off, optional, required };

struct Member {
  Member(TestLoop& on, std::uint32_t id, const TlsMaterial& material, Mode mode = Mode::required)
      : loop(on),
        tls(context_of(TlsUse::peer, material), mode == Mode::required),
        node(on, NodeId{id}, options(mode)) {
    node.transport.serve(echo);
  }

  PeerOptions options(Mode mode) {
    PeerOptions made;
    made.tls = mode == Mode::off ? nullptr : &tls;
    made.silence_max = 30s;
    made.handshakes_max = 4;
    return made;
  }

  static Task<void> store(Task<Result<Message>> call, std::optional<Result<Message>>& into) {
    into = co_await std::move(call);
  }
  Result<Message> finish(Task<Result<Message>> call) {
    std::optional<Result<Message>> response;
    loop.run(store(std::move(call), response));
    return *response;
  }
  Result<Message> call(const Member& other, Message request = message_of("x")) {
    node.transport.set_addresses({other.node.address()});
    return finish(node.transport.call(other.node.id, PeerLane::foreground, std::move(request),
                                      node.clock.now() + 30s));
  }
  Result<Message> introduce(const Member& other) {
    return finish(node.transport.introduce("127.0.0.1", other.node.port, message_of("x"),
                                           node.clock.now() + 30s));
  }
  std::string key() const { return node.transport.own_key(); }

  TestLoop& loop;
  Echo echo;
  TlsEndpoint tls;
  TestNode node;
};

TEST_CASE("nodes connect unless one requires TLS and the other has none") {
  const TestCa ca;
  const TlsMaterial first = ca.material(ca.node("n1")), second = ca.material(ca.node("n2"));
  for (const Mode dials : {Mode::off, Mode::optional, Mode::required})
    for (const Mode accepts : {Mode::off, Mode::optional, Mode::required}) {
      CAPTURE(dials, accepts);
      TestLoop loop;
      Member one(loop, 1, first, dials), two(loop, 2, second, accepts);
      const bool plain = dials == Mode::off || accepts == Mode::off;
      const bool works = !plain || (dials != Mode::required && accepts != Mode::required);
      CHECK(one.call(two).has_value() == works);
      CHECK(one.introduce(two).has_value() == works);
      const bool counted = plain && (dials == Mode::optional || accepts == Mode::optional);
      CHECK((one.tls.plain_connections() + two.tls.plain_connections() > 0) == counted);
    }
}

TEST_CASE("a message larger than the socket's buffers arrives whole over TLS") {
  const TestCa ca;
  TestLoop loop;
  Member one(loop, 1, ca.material(ca.node("n1"))), two(loop, 2, ca.material(ca.node("n2")));
  Message request = message_of("large");
  const std::string bytes = std::string(8 << 20, 'a') + "z";
  request.attachment.emplace_back(std::string(bytes));
  const Result<Message> reply = one.call(two, request);
  REQUIRE(reply.has_value());
  CHECK((reply->attachment.at(0).view() == bytes));
}

TEST_CASE("a node of another CA is rejected, and optional TLS does not fall back for it") {
  const TestCa ca, other;
  TestLoop loop;
  Member one(loop, 1, other.material(other.node("n1")), Mode::optional);
  Member two(loop, 2, ca.material(ca.node("n2")), Mode::optional);
  const Result<Message> reply = one.introduce(two);
  REQUIRE_FALSE(reply.has_value());
  CHECK(reply.error().message.contains("was rejected"));
  CHECK_FALSE(one.call(two).has_value());
  CHECK(one.tls.failures() > 0);
  CHECK(two.tls.plain_connections() == 0);
}

TEST_CASE("a banned key works neither for a stranger nor under another id") {
  const TestCa ca;
  TestLoop loop;
  Member one(loop, 1, ca.material(ca.node("n1"))), two(loop, 2, ca.material(ca.node("n2")));
  REQUIRE(one.call(two).has_value());
  two.node.transport.set_keys({{one.key(), {NodeId{7}, true}}});
  CHECK_FALSE(one.call(two).has_value());
  const Result<Message> reply = one.introduce(two);
  REQUIRE_FALSE(reply.has_value());
  CHECK(reply.error().code == ErrorCode::denied);
  CHECK_FALSE(two.introduce(one).has_value());

  one.tls.replace(context_of(TlsUse::peer, ca.material(ca.node("n1"))));
  CHECK(one.introduce(two).has_value());
}

TEST_CASE("two members cannot share a key") {
  const TestCa ca;
  const TlsMaterial shared = ca.material(ca.node("n1"));
  TestLoop loop;
  Member one(loop, 1, shared), two(loop, 2, shared);
  CHECK_FALSE(one.call(two).has_value());
  CHECK(two.tls.failures() > 0);
  CHECK(one.introduce(two).has_value());  // a copied directory must still find its original
}

TEST_CASE("stalled handshakes are closed oldest first and do not lock a member out") {
  const TestCa ca;
  TestLoop loop;
  Member one(loop, 1, ca.material(ca.node("n1"))), two(loop, 2, ca.material(ca.node("n2")));
  std::vector<asio::ip::tcp::socket> stalled;
  stalled.reserve(6);
  for (int i = 0; i < 6; ++i)
    stalled.emplace_back(loop.context).connect({asio::ip::address_v4::loopback(), two.node.port});
  CHECK(one.call(two).has_value());
  CHECK(two.node.transport.last_accept_failure() == "too many handshakes are in progress");
}

}  // namespace
}  // namespace ouro::net::peer_tls_test
