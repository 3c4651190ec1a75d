#include "tests/net/http_fixture.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace http_stream_test {

using namespace ouro;
using namespace ouro::net;
using namespace ouro::net::http_test;

namespace {

/// Waits for what the server's loop will do; how long is of no matter to the test.
template <class Condition>
bool comes_true(Fixture& fixture, Condition condition) {
  const auto limit = std::chrono::steady_clock::now() + 20s;
  while (!condition() && std::chrono::steady_clock::now() < limit) fixture.on_loop([] {});
  return condition();
}

HttpServerOptions stalling_soon() {
  HttpServerOptions options;
  options.write_stall = 50ms;
  options.sweep_interval = 5ms;
  return options;
}

}  // namespace

TEST_CASE("a streamed body is sent in chunks, and the connection serves on") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send(get("/stream/ends/3") + get("/next"));
  const std::string text = raw.read_until("\r\n\r\n/next");
  CHECK(text.find("Transfer-Encoding: chunked\r\n") != text.npos);
  CHECK(text.find("\r\n\r\n4\r\ntick\r\n4\r\ntick\r\n4\r\ntick\r\n0\r\n\r\nHTTP/1.1 200") !=
        text.npos);
  CHECK(text.find("Content-Length") > text.find("0\r\n\r\n"));
  CHECK(fixture.streams().gone == 0);
}

TEST_CASE("clients put a streamed body together") {
  Fixture fixture;
  HttpClient client;
  for (int i = 0; i < 20; ++i) {
    const auto response = client.send(fixture.request("/stream/ends/" + std::to_string(i)));
    REQUIRE(response);
    CHECK(response->body.size() == static_cast<std::size_t>(4 * i));
  }
  std::size_t connections = 0;
  fixture.on_loop([&] { connections = fixture.server().connection_count(); });
  CHECK(connections == 1);
}

TEST_CASE("HTTP/1.0 gets a streamed body without chunks, ended by the connection") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send("GET /stream/ends/2 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  const std::string text = raw.read_to_end();
  CHECK(text.find("Transfer-Encoding") == text.npos);
  CHECK(text.find("Connection: close\r\n") != text.npos);
  CHECK(text.ends_with("\r\n\r\nticktick"));
  CHECK(raw.closed());
}

TEST_CASE("HEAD of a stream has its head only, and asks the source for nothing") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send("HEAD /stream/ends/2 HTTP/1.1\r\nHost: a\r\n\r\n" + get("/next"));
  const std::string text = raw.read_until("\r\n\r\n/next");
  CHECK(text.find("tick") == text.npos);
  CHECK(fixture.streams().asked == 0);
}

TEST_CASE("a silent stream ends when its client leaves") {
  Fixture fixture;
  {
    Raw raw(fixture.port());
    raw.send(get("/stream/waits/1"));
    raw.read_until("tick");
    CHECK(fixture.streams().gone == 0);
  }
  CHECK(comes_true(fixture, [&] { return fixture.streams().destroyed == 1; }));
  CHECK(fixture.streams().gone == 1);
}

TEST_CASE("what a client sends while it listens is answered afterwards") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send(get("/stream/gated/1"));
  raw.read_until("tick");
  // More than the connection's buffer holds at first, and cut anywhere.
  std::string requests;
  for (int i = 0; i < 500; ++i) requests += get("/" + std::to_string(i));
  std::thread writer([&] { raw.send(requests); });
  fixture.streams().open = true;
  const std::string text = raw.read_until("\r\n\r\n/499");
  writer.join();
  CHECK(text.find("0\r\n\r\nHTTP/1.1 200") != text.npos);
  CHECK(text.find("\r\n\r\n/499") != text.npos);
}

TEST_CASE("a source that always has more leaves the loop to others") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send(get("/stream/floods/0"));
  std::atomic<bool> enough = false;
  std::thread reader([&] {
    while (!enough) raw.read_once();
  });
  for (int i = 0; i < 20; ++i) CHECK(fetch(fixture.request("/other"))->status == 200);
  enough = true;
  reader.join();
}

TEST_CASE("a client that takes nothing halts the source, and is dropped after a while") {
  Fixture fixture(stalling_soon());
  Raw raw(fixture.port());
  raw.send(get("/stream/floods/0"));
  CHECK(comes_true(fixture, [&] { return fixture.streams().gone == 1; }));
  // What the system's socket buffers took, and no more.
  constexpr std::size_t socket_buffers_max = 64 << 20;
  CHECK(fixture.streams().asked * TestSource::flood_piece < socket_buffers_max);
}

TEST_CASE("a source that fails cuts the connection: the body is not taken for whole") {
  Fixture fixture;
  for (const char* how : {"fails", "throws"}) {
    CAPTURE(how);
    Raw raw(fixture.port());
    raw.send(get("/stream/" + std::string(how) + "/2"));
    const std::string text = raw.read_to_end();
    CHECK(text.find("tick") != text.npos);
    CHECK(text.find("\r\n0\r\n") == text.npos);
  }
  CHECK(fetch(fixture.request("/fine"))->status == 200);
}

TEST_CASE("a server that stops lets streams say goodbye") {
  Fixture fixture;
  Raw raw(fixture.port());
  raw.send(get("/stream/waits/1"));
  raw.read_until("tick");
  std::promise<void> stopped;
  asio::co_spawn(fixture.loop(), fixture.server().stop(fixture.clock().now() + 20s),
                 [&](std::exception_ptr) { stopped.set_value(); });
  const std::string rest = raw.read_to_end();
  CHECK(rest.find("3\r\nbye\r\n0\r\n\r\n") != rest.npos);
  CHECK(raw.closed());
  stopped.get_future().wait();  // it tells a promise of this test
  CHECK(fixture.streams().shut == 1);
  CHECK(fixture.streams().gone == 0);
}

}  // namespace http_stream_test
