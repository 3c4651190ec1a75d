#include "runtime/trace.hpp"

#include "runtime/tracer.hpp"
#include "sim/clock.hpp"
#include "sim/scheduler.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace trace_test {

using namespace ouro;

namespace {

const std::string example = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

class Kept final : public SpanSink {
 public:
  Kept() { wanted = true; }
  void take(Span span) override { spans.push_back(std::move(span)); }
  std::vector<Span> spans;
};

struct Bench {
  sim::Scheduler scheduler{1};
  sim::SimClock clock{scheduler, scheduler.new_life()};
  SeededRandom random{1};
  Kept sink;
  Tracer tracer{clock, random, &sink};
};

}  // namespace

TEST_CASE("a traceparent is written as it was read") {
  const auto context = parse_traceparent(example);
  REQUIRE(context.has_value());
  CHECK(context->high == 0x4bf92f3577b34da6);
  CHECK(context->span == 0x00f067aa0ba902b7);
  CHECK(context->sampled);
  CHECK(traceparent(*context) == example);
  CHECK(trace_id(*context) == "4bf92f3577b34da6a3ce929d0e0e4736");
}

TEST_CASE("what is no traceparent is as none") {
  const std::string zeros(32, '0');
  const std::vector<std::string> others{"",
                                        "00",
                                        example.substr(1),
                                        example + "-00",
                                        "ff" + example.substr(2),
                                        "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
                                        "00-" + zeros + "-00f067aa0ba902b7-01",
                                        "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
                                        "00-4bf92f3577b34da6a3ce929d0e0e4736_00f067aa0ba902b7-01",
                                        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-0x"};
  for (const std::string& text : others) {
    CAPTURE(text);
    CHECK(!parse_traceparent(text));
  }
}

TEST_CASE("of a later traceparent the known part is read") {
  CHECK(parse_traceparent("01" + example.substr(2) + "-more").has_value());
  CHECK(!parse_traceparent("01" + example.substr(2) + "more"));
}

TEST_CASE("a tracestate is one or more pairs that can be passed on") {
  CHECK(is_tracestate("congo=t61rcWkgMzE"));
  CHECK(is_tracestate("ot=th:8;rv:0123456789abcd,vendor@system=x"));
  CHECK_FALSE(is_tracestate(""));
  CHECK_FALSE(is_tracestate("no pair"));
  CHECK_FALSE(is_tracestate("a=\xff"));
  CHECK_FALSE(is_tracestate("a=" + std::string(600, 'b')));
}

TEST_CASE("spans know what they are a part of, and end where they go out of sight") {
  Bench bench;
  {
    TraceContext asked = *parse_traceparent(example);
    asked.state = SharedBytes(std::string("congo=1"));
    OpenSpan outer = bench.tracer.begin(asked, "outer", SpanKind::server);
    REQUIRE(outer);
    OpenSpan inner = bench.tracer.begin(outer.context(), "inner");
    inner.note("key", std::string("value"));
  }
  REQUIRE(bench.sink.spans.size() == 2);
  const Span &inner = bench.sink.spans[0], &outer = bench.sink.spans[1];
  CHECK(outer.parent == 0x00f067aa0ba902b7);
  CHECK(inner.parent == outer.context.span);
  CHECK(inner.context.low == outer.context.low);
  CHECK(inner.context.state.view() == "congo=1");
  CHECK(std::get<std::string>(inner.notes.at(0).value) == "value");
}

TEST_CASE("what is not sampled leaves no trace") {
  Bench bench;
  const auto context = parse_traceparent(example.substr(0, 53) + "00");
  REQUIRE(context.has_value());
  CHECK(!bench.tracer.begin(*context, "x"));
  CHECK(!bench.tracer.begin(TraceContext(), "x"));
  CHECK(!Tracer(bench.clock, bench.random, nullptr).begin(*parse_traceparent(example), "x"));
  CHECK(bench.sink.spans.empty());
}

TEST_CASE("of requests without a traceparent one in so many is followed") {
  Bench bench;
  const auto followed = [&] {
    int count = 0;
    for (int i = 0; i < 1000; ++i) count += bench.tracer.sample().sampled ? 1 : 0;
    return count;
  };
  CHECK(followed() == 0);
  bench.sink.one_in = 10;
  const int some = followed();
  CHECK(some > 50);
  CHECK(some < 200);
  bench.sink.one_in = 1;
  CHECK(followed() == 1000);
}

}  // namespace trace_test
