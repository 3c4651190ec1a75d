// Credentials, name patterns and the protocol, without sockets.
#include "net/tls/tls_session.hpp"

#include "net/tls/san_pattern.hpp"
#include "tests/net/tls_fixture.hpp"

#include <algorithm>
#include <ctime>
#include <tuple>

namespace ouro::net::tls_session_test {
namespace {

using namespace tls_fixture;
using State = TlsSession::State;

/// Delivers what `from` has to send in pieces of `step` bytes. Returns what `to` decrypted.
std::string deliver(TlsSession& from, TlsSession& to, std::size_t step = 1000) {
  std::string plaintext, buffer(700, '\0');
  while (!from.output().empty() && to.state() <= State::open) {
    const std::span<char> space = to.input_space();
    const std::size_t count = from.output().copy(space.data(), std::min(step, space.size()));
    from.sent(count);
    to.received(count);
    to.handshake();
    while (const std::size_t got = to.read(buffer)) plaintext.append(buffer, 0, got);
  }
  return plaintext;
}

struct Pair {
  Pair(const std::shared_ptr<const TlsContext>& of_client,
       const std::shared_ptr<const TlsContext>& of_server)
      : client(of_client, TlsSide::client), server(of_server, TlsSide::server) {
    client.handshake();
    for (int round = 0; round < 2; ++round) {
      deliver(client, server);
      deliver(server, client);
    }
  }
  bool is_open() const { return client.state() == State::open && server.state() == State::open; }

  TlsSession client, server;
};

std::string rejection(TlsUse use, const TlsMaterial& material) {
  const auto context = TlsContext::create(use, material);
  return context ? "accepted" : context.error().message;
}

bool mentions(const std::string& text, std::string_view part) { return text.contains(part); }

TEST_CASE("keys are updated in both directions while a record is half received") {
  const TestCa ca;
  Pair pair(context_of(TlsUse::peer, ca.material(ca.node("n1"))),
            context_of(TlsUse::peer, ca.material(ca.node("n2"))));
  REQUIRE(pair.is_open());
  constexpr std::size_t record = TlsSession::record_size;
  constexpr std::size_t overhead = 22, key_update = overhead + 5;
  const std::string bulk(record, 'b');
  std::size_t ciphertext = 0, plaintext = 0;
  for (std::size_t sent = 0; sent < TlsSession::key_lifetime(TlsUse::peer); sent += record) {
    pair.client.write(bulk);
    ciphertext += pair.client.output().size() - overhead;
    plaintext += deliver(pair.client, pair.server, record).size();
  }
  REQUIRE(ciphertext == plaintext);

  pair.client.write("ping");
  CHECK(pair.client.output().size() == key_update + overhead + 4);
  const std::span<char> space = pair.server.input_space();
  pair.server.received(pair.client.output().copy(space.data(), 10));
  pair.client.sent(10);
  std::string nothing(10, '\0');
  REQUIRE(pair.server.read(nothing) == 0);

  // The server has written nothing, but has read enough to request an update.
  pair.server.write("pong");
  CHECK(pair.server.output().size() == key_update + overhead + 4);
  CHECK(deliver(pair.server, pair.client) == "pong");
  CHECK(deliver(pair.client, pair.server) == "ping");
  pair.client.write("again");
  CHECK(pair.client.output().size() == key_update + overhead + 5);
  CHECK(deliver(pair.client, pair.server) == "again");

  pair.server.write("done");
  CHECK(pair.server.output().size() == overhead + 4);
  CHECK(deliver(pair.server, pair.client) == "done");
}

TEST_CASE("a star in a SAN pattern stays within one label or path segment") {
  constexpr SanType dns = SanType::dns, uri = SanType::uri;
  const std::initializer_list<std::tuple<const char*, SanType, std::string_view, bool>> cases{
      {"*.ouro.svc", dns, "n1.OURO.svc", true},
      {"*.ouro.svc", dns, "a.n1.ouro.svc", false},
      {"*.ouro.svc", dns, "n1.ouro.svc.example", false},
      {"*.ouro.svc", dns, "ouro.svc", false},
      {"*.ouro.svc", uri, "x://a.ouro.svc", false},
      {"*.ouro.svc", dns, {"a\0.ouro.svc", 11}, false},
      {"db-*-x.a", dns, "db-1-x-x.a", true},
      {"db-*-x.a", dns, "db-1-y.a", false},
      {"a.b,ouro://node/*", uri, "ouro://node/n1.eu", true},
      {"ouro://node/*", uri, "ouro://node/n1/admin", false},
      {"ouro://node/*", uri, "ouro://NODE/n1", false},
      {"ouro://node/*", dns, "ouro://node/n1", false},
      {",", dns, "a", false},
      {"*", dns, "", false}};
  for (const auto& [patterns, type, name, expected] : cases) {
    CAPTURE(patterns, name);
    CHECK(san_matches(patterns, type, name) == expected);
  }
}

TEST_CASE("credentials that cannot work are rejected with the file and the reason") {
  const TestCa ca, other;
  const TlsMaterial good = ca.material(ca.node("n1"));
  const auto changed = [&good](auto change) {
    TlsMaterial material = good;
    change(material);
    return rejection(TlsUse::peer, material);
  };
  CHECK(rejection(TlsUse::peer, good) == "accepted");
  CHECK(changed([&](TlsMaterial& m) { m.key.text = ca.node("n1").key; }) ==
        "node.key is not the key of node.crt");
  CHECK(changed([](TlsMaterial& m) { m.key.text = "secret"; }) ==
        "node.key has no unencrypted PEM private key");
  CHECK(changed([](TlsMaterial& m) { m.certificate.text.clear(); }) ==
        "node.crt has no PEM certificate");
  CHECK(mentions(changed([](TlsMaterial& m) { m.peer_ca.text += m.peer_ca.text.substr(0, 200); }),
                 "peer-ca.crt has a malformed certificate"));
  CHECK(mentions(changed([](TlsMaterial& m) { m.peer_san = "*.example"; }), "matches peer_san"));
  CHECK(mentions(changed([](TlsMaterial& m) { m.peer_san.clear(); }), "also issues client"));
  CHECK(mentions(rejection(TlsUse::peer, ca.material(other.node("n1"))), "not a node certificate"));
  CHECK(mentions(rejection(TlsUse::http, ca.material(ca.node("n1", std::chrono::seconds(-60)))),
                 "node.crt expired on"));
  CHECK(mentions(rejection(TlsUse::http, ca.material(ca.client("ann"))), "server authentication"));
}

TEST_CASE("names that could add fields to a certificate or leave a directory are rejected") {
  const TestCa ca;
  for (const char* name : {"", "../x", "a,DNS:b", "a b", "-a"}) {
    CAPTURE(name);
    CHECK_FALSE(issue_node_certificate(ca.authority(), name, {}, day).has_value());
    CHECK_FALSE(issue_client_certificate(ca.authority(), name, day).has_value());
  }
  for (const char* host : {"", "a,URI:ouro://node/x", "a:7070", "*"})
    CHECK_FALSE(issue_node_certificate(ca.authority(), "n1", {host}, day).has_value());
}

TEST_CASE("two nodes learn each other's keys and exchange data in pieces of any size") {
  const TestCa ca;
  const auto one = context_of(TlsUse::peer, ca.material(ca.node("n1")));
  const auto two = context_of(TlsUse::peer, ca.material(ca.node("n2")));
  Pair pair(one, two);
  REQUIRE(pair.is_open());
  CHECK(pair.server.identity()->key == one->key());
  CHECK(pair.client.identity()->key == two->key());
  CHECK(one->key() != two->key());
  const std::string text = std::string(40'000, 'x') + "end";
  for (const std::size_t step : {7, 5000, 100'000}) {
    pair.client.write(text);
    CHECK(!pair.client.output().contains("xxxxxxxx"));
    CHECK(deliver(pair.client, pair.server, step) == text);
    CHECK_FALSE(pair.server.has_input());
  }
  pair.client.shutdown();
  deliver(pair.client, pair.server);
  CHECK(pair.server.state() == State::closed);
}

TEST_CASE("a node accepts the certificates of every CA in its file, and no others") {
  const TestCa old_ca, new_ca;
  const auto node = [](const TestCa& issuer, const std::string& trusted) {
    TlsMaterial material = issuer.material(issuer.node("n"));
    material.peer_ca.text = trusted;
    return context_of(TlsUse::peer, material);
  };
  const std::string both = old_ca.root.certificate + new_ca.root.certificate;
  CHECK(Pair(node(old_ca, both), node(new_ca, both)).is_open());
  const Pair rejected(node(old_ca, both), node(new_ca, new_ca.root.certificate));
  CHECK(mentions(rejected.server.failure(), "certificate of the other side was rejected"));
  CHECK(rejected.client.state() == State::failed);
}

TEST_CASE("a certificate of the right CA that does not match the pattern is no node") {
  const TestCa ca;
  TlsMaterial strict = ca.material(ca.node("prod-1"));
  strict.peer_san = "ouro://node/prod-*";
  const auto prod = context_of(TlsUse::peer, strict);
  const auto test = context_of(TlsUse::peer, ca.material(ca.node("test-1")));
  CHECK(mentions(Pair(test, prod).server.failure(), "not a node certificate"));
  CHECK(mentions(Pair(prod, test).client.failure(), "not a node certificate"));
}

TEST_CASE("a certificate is trusted until it expires or its CA is dropped") {
  const TestCa ca, other;
  const auto node = context_of(TlsUse::peer, ca.material(ca.node("admin")));
  Pair pair(node, context_of(TlsUse::http, ca.material(ca.node("n1"))));
  REQUIRE(pair.is_open());
  CHECK(pair.server.identity()->user.empty());  // a node is never a user
  const std::int64_t now = std::time(nullptr);
  TlsMaterial renewed = ca.material(ca.node("n1"));
  renewed.client_ca.text += other.root.certificate;
  const auto with_both = context_of(TlsUse::http, renewed);
  CHECK(pair.server.still_trusts_client(with_both, now));
  CHECK_FALSE(pair.server.still_trusts_client(with_both, now + 2 * 24 * 3600));
  renewed.client_ca.text = other.root.certificate;
  CHECK_FALSE(pair.server.still_trusts_client(context_of(TlsUse::http, renewed), now));
}

}  // namespace
}  // namespace ouro::net::tls_session_test
