#include "tests/api/bench.hpp"

namespace trace_context_test {

using namespace ouro;
using namespace ouro::api;

namespace {

constexpr std::string_view parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

struct Followed : Bench {
  Followed() { spans.wanted = true; }
};

std::string_view field(const HttpResponse& response, std::string_view name) {
  for (const auto& [key, value] : response.fields)
    if (key == name) return value;
  return {};
}

}  // namespace

TEST_CASE("a request with a traceparent becomes a part of that trace, and the answer says which") {
  Followed bench;
  const HttpResponse response =
      bench.ask(HttpMethod::put, "/v1/kv/b/k", "x", {{"traceparent", parent}});
  REQUIRE(bench.spans.all.size() == 1);
  const Span& span = bench.spans.all[0];
  CHECK(span.parent == 0x00f067aa0ba902b7);
  CHECK(field(response, "traceresponse") == traceparent(span.context));
  CHECK(std::get<std::int64_t>(span.notes.back().value) == 201);
  CHECK(bench.coordinator.journey.trace == span.context);
}

TEST_CASE("what others said of the trace is passed on with its spans") {
  Followed bench;
  bench.ask(HttpMethod::get, "/v1/kv/b/k", "",
            {{"traceparent", parent}, {"TraceState", "congo=1"}, {"tracestate", "rojo=2"}});
  REQUIRE(bench.spans.all.size() == 1);
  CHECK(bench.spans.all[0].context.state.view() == "congo=1,rojo=2");
  CHECK(bench.coordinator.journey.trace.state.view() == "congo=1,rojo=2");
}

TEST_CASE("an error names the trace of its request") {
  Followed bench;
  bench.coordinator.found = kv::Failure();
  const HttpResponse response =
      bench.ask(HttpMethod::get, "/v1/kv/b/k", "", {{"traceparent", parent}});
  const auto problem = nlohmann::json::parse(response.body.view());
  CHECK(problem["trace_id"] == "4bf92f3577b34da6a3ce929d0e0e4736");
}

TEST_CASE("requests that nobody follows have no trace, unless one in so many is sampled") {
  Followed bench;
  CHECK(field(bench.ask(HttpMethod::get, "/v1/kv/b/k"), "traceresponse").empty());
  CHECK(bench.spans.all.empty());
  bench.spans.one_in = 1;
  CHECK(!field(bench.ask(HttpMethod::get, "/v1/kv/b/k"), "traceresponse").empty());
  REQUIRE(bench.spans.all.size() == 1);
  CHECK(bench.spans.all[0].parent == 0);
}

}  // namespace trace_context_test
