#include "api/monitoring/vitals/http_counts.hpp"

#include "api/http/router.hpp"
#include "api/monitoring/metrics/metrics_parts.hpp"
#include "tests/api/bench.hpp"

namespace http_counts_test {

using namespace ouro;
using namespace ouro::api;

namespace {

HttpResponse with_status(unsigned status) {
  HttpResponse response;
  response.status = status;
  return response;
}

}  // namespace

TEST_CASE("answers are counted by route and class of status, whatever the key") {
  Bench bench;
  const auto answered = [&](HttpMethod method, std::string_view target, unsigned status) {
    HttpHead head;
    head.method = method;
    head.target = target;
    bench.handler.answered(head, with_status(status), 1ms);
  };
  answered(HttpMethod::put, "/v1/kv/b/k/1", 201);
  answered(HttpMethod::put, "/v1/kv/b/other?w=2", 204);
  answered(HttpMethod::get, "/v1/kv/b/k", 503);
  answered(HttpMethod::get, "/nowhere", 404);
  Exposition out(MetricsFormat::prometheus);
  write_http(out, {&bench.counts, &bench.counts});
  const std::string text = std::move(out).finish();
  CAPTURE(text);
  const auto has = [&text](const std::string& labels, const std::string& count) {
    return text.find("ouro_http_requests_total{" + labels + "} " + count + "\n") != text.npos;
  };
  CHECK(has(R"(method="PUT",route="/v1/kv/{bucket}/{key}",status="2xx")", "4"));
  CHECK(has(R"(method="GET",route="/v1/kv/{bucket}/{key}",status="5xx")", "2"));
  CHECK(has(R"(method="other",route="none",status="4xx")", "2"));
}

TEST_CASE("what failed or took long about data is told, and nothing else") {
  Bench bench;
  std::vector<unsigned> told;
  Services services = bench.services();
  services.trouble = [&told](const kv::SlowRequest& slow) { told.push_back(slow.status); };
  Handler handler(services);
  handler.set_slow(100ms);
  const auto answered = [&](std::string_view target, unsigned status, Duration taken) {
    HttpHead head;
    head.method = HttpMethod::get;
    head.target = target;
    handler.answered(head, with_status(status), taken);
  };
  answered("/v1/kv/b/k", 200, 99ms);
  answered("/v1/kv/b/k", 200, 101ms);
  answered("/v1/kv/b/k", 404, 1ms);
  answered("/v1/kv/b/k", 504, 1ms);
  answered("/v1/watch/b", 200, 10s);
  answered("/readyz", 503, 1ms);
  CHECK(told == std::vector<unsigned>{200, 504});
}

}  // namespace http_counts_test
