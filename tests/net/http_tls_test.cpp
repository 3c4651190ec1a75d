// The HTTP server with TLS: limits on handshakes, plain clients, slow readers.
#include "net/tls/tls_endpoint.hpp"
#include "net/tls/tls_session.hpp"
#include "tests/net/http_fixture.hpp"
#include "tests/net/tls_fixture.hpp"

namespace ouro::net::http_tls_test {
namespace {

using namespace http_test;
using namespace tls_fixture;

struct Secured {
  explicit Secured(bool required = true, HttpServerOptions options = {})
      : endpoint(context_of(TlsUse::http, ca.material(ca.node("n1"))), required),
        fixture(with_tls(std::move(options))) {}

  HttpServerOptions with_tls(HttpServerOptions options) {
    options.tls = &endpoint;
    options.sweep_interval = 5ms;
    return options;
  }

  TestCa ca;
  TlsEndpoint endpoint;
  Fixture fixture;
};

/// A blocking TLS client.
class Client {
 public:
  explicit Client(Secured& server)
      : raw_(server.fixture.port()),
        session_(context_of(TlsUse::peer, server.ca.material(server.ca.node("c"))),
                 TlsSide::client) {
    do {
      session_.handshake();
      flush();
    } while (session_.state() == TlsSession::State::handshaking && receive());
  }

  void send(std::string_view text) {
    for (std::size_t at = 0; at < text.size(); at += 50'000) {
      session_.write(text.substr(at, 50'000));
      flush();
    }
  }

  std::string read_to_end() {
    std::string text, buffer(20'000, '\0');
    do {
      while (const std::size_t count = session_.read(buffer)) text.append(buffer, 0, count);
    } while (session_.state() == TlsSession::State::open && receive());
    return text;
  }

  bool was_notified() const { return session_.state() == TlsSession::State::closed; }

 private:
  void flush() {
    raw_.send(session_.output());
    session_.sent(session_.output().size());
  }
  bool receive() {
    if (unread_.empty()) unread_ = raw_.read_once();
    const std::span<char> space = session_.input_space();
    const std::size_t count = unread_.copy(space.data(), space.size());
    unread_.erase(0, count);
    session_.received(count);
    return count > 0;
  }

  Raw raw_;
  TlsSession session_;
  std::string unread_;
};

constexpr const char* last = "Connection: close\r\n";

TEST_CASE("pipelined requests and large bodies arrive whole over TLS, also at a late reader") {
  Secured server;
  Client client(server);
  const std::string body = pattern(300'000);
  client.send("PUT /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 300000\r\n\r\n" + body +
              get("/big") + get("/stream/ends/2") + get("/end", last));
  Client other(server);  // is served while the first one's socket is full
  other.send(get("/other", last));
  CHECK(other.read_to_end().ends_with("/other"));
  const std::string text = client.read_to_end();
  const std::size_t second = text.find("\r\n\r\n") + 4 + body.size();
  CHECK((text.substr(second - body.size(), body.size()) == body));
  CHECK((text.substr(text.find("\r\n\r\n", second) + 4, big) == pattern(big)));
  CHECK(text.find("4\r\ntick\r\n4\r\ntick\r\n0\r\n\r\n", big) != std::string::npos);
  CHECK(text.ends_with("/end"));
  CHECK(client.was_notified());
}

TEST_CASE("a TLS client that stops reading is disconnected") {
  HttpServerOptions options;
  options.write_stall = 20ms;
  Secured server(true, options);
  Client client(server);
  client.send(get("/stream/floods/0"));
  while (server.fixture.streams().gone == 0) std::this_thread::yield();
  CHECK_FALSE(client.read_to_end().empty());
  CHECK_FALSE(client.was_notified());
}

TEST_CASE("plain HTTP gets an explanation if TLS is required, and is served if it is optional") {
  for (const bool required : {true, false}) {
    Secured server(required);
    Raw raw(server.fixture.port());
    raw.send(get("/plain", last));
    const std::string text = raw.read_to_end();
    CHECK(starts_with_status(text, required ? 400 : 200));
    CHECK(text.ends_with(required ? "use https://" : "/plain"));
    CHECK(server.endpoint.plain_connections() == (required ? 0 : 1));
    Client client(server);
    client.send(get("/secure", last));
    CHECK(client.read_to_end().ends_with("/secure"));
  }
}

TEST_CASE("a connection that does not finish its handshake in time is closed") {
  HttpServerOptions options;
  options.handshake_timeout = 200ms;
  Secured server(true, options);
  Raw silent(server.fixture.port()), stalled(server.fixture.port());
  stalled.send("\x16\x03");
  CHECK(silent.read_to_end().empty());
  CHECK(silent.closed());
  CHECK(stalled.read_to_end().empty());
  CHECK(server.endpoint.failures() == 1);
}

TEST_CASE("a stalled handshake gives up its slot to one that waits") {
  HttpServerOptions options;
  options.handshakes_max = 1;
  Secured server(true, options);
  Raw stalled(server.fixture.port());
  stalled.send("\x16\x03");
  Client client(server);
  CHECK(server.endpoint.failures() == 1);  // the client had to wait for that
  client.send(get("/next", last));
  CHECK(client.read_to_end().ends_with("/next"));
}

TEST_CASE("a connection ends when the CA of its client certificate is no longer trusted") {
  Secured server;
  Client client(server);
  client.send(get("/stream/waits/1"));
  while (server.fixture.streams().asked < 2) std::this_thread::yield();
  const TestCa other;
  server.endpoint.replace(context_of(TlsUse::http, other.material(other.node("n1"))));
  CHECK(client.read_to_end().ends_with("tick\r\n"));
  CHECK(client.was_notified());
}

}  // namespace
}  // namespace ouro::net::http_tls_test
