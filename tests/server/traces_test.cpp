#include "server/otlp_json.hpp"
#include "server/span_export.hpp"
#include "tests/support/catch.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <nlohmann/json.hpp>

#include <string>

namespace traces_test {

using namespace ouro;
using namespace ouro::server;

TEST_CASE("a collector is named by its URL") {
  const Result<Collector> plain = parse_collector("http://10.0.0.1");
  REQUIRE(plain.has_value());
  CHECK(plain->host == "10.0.0.1");
  CHECK(plain->port == 4318);
  CHECK(plain->path == "/v1/traces");
  const Result<Collector> whole = parse_collector("http://[::1]:99/otlp/v1/traces");
  REQUIRE(whole.has_value());
  CHECK(whole->host == "::1");
  CHECK(whole->port == 99);
  CHECK(whole->path == "/otlp/v1/traces");
  CHECK(!whole->tls);
  CHECK(parse_collector("https://a")->tls);
  CHECK(parse_collector("")->host.empty());
  for (const char* const wrong :
       {"10.0.0.1:4318", "ftp://a", "http://", "http://a:b", "http://a/ b"}) {
    CAPTURE(std::string(wrong));
    CHECK(!parse_collector(wrong));
  }
}

TEST_CASE("spans are told as OTLP wants them") {
  Span span;
  span.context = {0x4bf92f3577b34da6, 0xa3ce929d0e0e4736, 0xf067aa0ba902b7, true,
                  SharedBytes(std::string("congo=1"))};
  span.parent = 1;
  span.name = "storage";
  span.kind = SpanKind::server;
  span.begun = 1'700'000'000'000'000;
  span.time = std::chrono::microseconds(250);
  span.failed = true;
  span.notes = {{"http.response.status_code", std::int64_t{503}}, {"a", std::string("b\xff")}};
  const auto document = nlohmann::json::parse(otlp_json({span}, "n1"));
  const auto& part = document["resourceSpans"][0];
  CHECK(part["resource"]["attributes"][1]["value"]["stringValue"] == "n1");
  const auto& told = part["scopeSpans"][0]["spans"][0];
  CHECK(told["traceId"] == "4bf92f3577b34da6a3ce929d0e0e4736");
  CHECK(told["spanId"] == "00f067aa0ba902b7");
  CHECK(told["parentSpanId"] == "0000000000000001");
  CHECK(told["traceState"] == "congo=1");
  CHECK(told["kind"] == 2);
  CHECK(told["startTimeUnixNano"] == "1700000000000000000");
  CHECK(told["endTimeUnixNano"] == "1700000000000250000");
  CHECK(told["status"]["code"] == 2);
  CHECK(told["attributes"][0]["value"]["intValue"] == "503");
}

TEST_CASE("what nobody collects does not pile up") {
  // Bound but not listening: connections are refused, and no other program can have the port.
  boost::asio::io_context loop;
  const boost::asio::ip::tcp::socket reserved(loop, {boost::asio::ip::address_v4::loopback(), 0});
  SpanExport spans;
  Collector away;
  away.host = "127.0.0.1";
  away.port = reserved.local_endpoint().port();
  spans.send_to(away, 1);
  for (std::size_t i = 0; i < SpanExport::waiting_max + SpanExport::batch_max + 10; ++i)
    spans.take(Span());
  CHECK(spans.dropped.value() >= 10);
}

}  // namespace traces_test
