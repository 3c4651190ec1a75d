// Span export against a collector on loopback that responds as each test tells it to.
#include "server/span_export.hpp"

#include "net/http/http_server.hpp"
#include "net/os/io_clock.hpp"
#include "runtime/coroutine.hpp"
#include "server/otlp_json.hpp"
#include "tests/support/catch.hpp"

#include <boost/asio/io_context.hpp>

#include <atomic>
#include <functional>
#include <thread>

namespace ouro::server::span_export_test {
namespace {

class MockCollector final : public HttpHandler {
 public:
  /// Called with the number of the request, from 0.
  using Script = std::function<HttpResponse(int)>;

  explicit MockCollector(Script script)
      : script_(std::move(script)),
        server_(*net::HttpServer::listen(loop_.get_executor(), clock_, *this, {})),
        thread_([this] { loop_.run(); }) {}
  ~MockCollector() override {
    loop_.stop();
    thread_.join();
  }

  Collector address() const { return {.host = "127.0.0.1", .port = server_->port()}; }
  int requests() const { return requests_; }

  Admission admit(const HttpHead&) override {
    Admission admission;
    admission.body_size_max = 16 << 20;
    return admission;
  }
  Task<HttpResponse> answer(HttpRequest&) override { co_return script_(requests_++); }
  HttpResponse refuse(unsigned status, std::string_view, std::string_view) override {
    return reply(status, "");
  }

  static HttpResponse reply(unsigned status, std::string body) {
    HttpResponse response;
    response.status = status;
    response.body = SharedBytes(std::move(body));
    return response;
  }

 private:
  Script script_;
  std::atomic<int> requests_ = 0;
  asio::io_context loop_{1};
  net::IoClock clock_{loop_.get_executor()};
  std::unique_ptr<net::HttpServer> server_;
  std::thread thread_;
};

bool exported_eventually(const SpanExport& spans, std::uint64_t count) {
  const auto limit = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (spans.sent.value() + spans.dropped.value() < count) {
    if (std::chrono::steady_clock::now() > limit) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

TEST_CASE("full batches of spans are sent without waiting for the export interval") {
  const MockCollector collector([](int) { return MockCollector::reply(200, "{}"); });
  SpanExport spans(std::chrono::hours(1));
  spans.send_to(collector.address(), 1);
  for (std::size_t i = 0; i < 3 * SpanExport::batch_max; ++i) spans.take(Span());
  REQUIRE(exported_eventually(spans, 3 * SpanExport::batch_max));
  CHECK(spans.dropped.value() == 0);
  CHECK(collector.requests() == 3);
}

TEST_CASE("spans that a collector rejects in a partial success are counted and not resent") {
  const MockCollector collector([](int) {
    return MockCollector::reply(200, R"({"partialSuccess":{"rejectedSpans":"12"}})");
  });
  SpanExport spans(std::chrono::hours(1));
  spans.send_to(collector.address(), 1);
  for (std::size_t i = 0; i < SpanExport::batch_max; ++i) spans.take(Span());
  REQUIRE(exported_eventually(spans, SpanExport::batch_max));
  CHECK(spans.dropped.value() == 12);
  CHECK(collector.requests() == 1);
}

TEST_CASE("a batch is not resent before the time that Retry-After names") {
  std::atomic<std::chrono::steady_clock::time_point> throttled, resent;
  const MockCollector collector([&](int request) {
    (request == 0 ? throttled : resent) = std::chrono::steady_clock::now();
    HttpResponse response = MockCollector::reply(request == 0 ? 429 : 200, "");
    response.set("Retry-After", "2");
    return response;
  });
  SpanExport spans(std::chrono::milliseconds(1));
  spans.send_to(collector.address(), 1);
  spans.take(Span());
  REQUIRE(exported_eventually(spans, 1));
  CHECK(spans.sent.value() == 1);
  CHECK(resent.load() - throttled.load() >= std::chrono::seconds(2));  // load only lengthens it
}

TEST_CASE("Retry-After is read as seconds or as a date, and is bounded") {
  constexpr WallTime now = 784'111'777'000'000;  // Sun, 06 Nov 1994 08:49:37 GMT
  CHECK(parse_retry_after("7", now) == std::chrono::seconds(7));
  CHECK(parse_retry_after("Sun, 06 Nov 1994 08:50:00 GMT", now) == std::chrono::seconds(23));
  CHECK(parse_retry_after("99999999999", now) == std::chrono::minutes(10));
  for (const char* none : {"", "-1", "soon", "1.5", "Sun, 06 Nov 1994 08:00:00 GMT"})
    CHECK(parse_retry_after(none, now) == std::chrono::seconds(0));
}

TEST_CASE("a partial success is read in each form that collectors write") {
  CHECK(parse_partial_success(R"({"partialSuccess":{"rejectedSpans":3}})").rejected == 3);
  CHECK(parse_partial_success(R"({"partialSuccess":{"errorMessage":"a\"\nb"}})").message == "a  b");
  for (const char* none : {"", "[]", "\x0a\x02", R"({"partialSuccess":{}})",
                           R"({"partialSuccess":7})", R"({"partialSuccess":{"rejectedSpans":-1}})"})
    CHECK(parse_partial_success(none).rejected == 0);
}

}  // namespace
}  // namespace ouro::server::span_export_test
