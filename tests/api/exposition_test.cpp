#include "api/monitoring/metrics/exposition.hpp"

#include "tests/support/catch.hpp"

#include <array>

namespace ouro::api::exposition_test {
namespace {

std::string write(MetricsFormat format) {
  Exposition out(format);
  out.counter("ouro_things", "Things.");
  out.sample(3, {{"kind", "a \"b\"\n\\"}});
  out.gauge("ouro_none", "Nothing.");
  out.gauge("ouro_level", "A level.");
  out.sample(0.25);
  return std::move(out).finish();
}

TEST_CASE("counters and gauges look as Prometheus wants them") {
  CHECK(write(MetricsFormat::prometheus) ==
        "# HELP ouro_things_total Things.\n# TYPE ouro_things_total counter\n"
        "ouro_things_total{kind=\"a \\\"b\\\"\\n\\\\\"} 3\n"
        "# HELP ouro_level A level.\n# TYPE ouro_level gauge\nouro_level 0.25\n");
}

TEST_CASE("OpenMetrics names a counter's family without its suffix, and has an end") {
  CHECK(write(MetricsFormat::openmetrics) ==
        "# HELP ouro_things Things.\n# TYPE ouro_things counter\n"
        "ouro_things_total{kind=\"a \\\"b\\\"\\n\\\\\"} 3\n"
        "# HELP ouro_level A level.\n# TYPE ouro_level gauge\nouro_level 0.25\n# EOF\n");
  CHECK(metrics_format("application/openmetrics-text;version=1.0.0,text/plain;q=0.5") ==
        MetricsFormat::openmetrics);
  CHECK(metrics_format("text/plain") == MetricsFormat::prometheus);
}

TEST_CASE("a histogram has growing buckets, a sum and a count") {
  Histogram times;
  for (const std::uint64_t microseconds : {5, 50, 50, 5000}) times.record(microseconds * 1000);
  constexpr std::array<std::uint64_t, 2> bounds{10'000, 100'000};
  Exposition out(MetricsFormat::prometheus);
  out.histogram("ouro_time_seconds", "Time.");
  out.sample(times.counts(), bounds, 1e9, {{"op", "get"}});
  const std::string text = std::move(out).finish();
  CHECK(text.find("ouro_time_seconds_bucket{op=\"get\",le=\"1e-05\"} 1\n") != text.npos);
  CHECK(text.find("ouro_time_seconds_bucket{op=\"get\",le=\"0.0001\"} 3\n") != text.npos);
  CHECK(text.find("ouro_time_seconds_bucket{op=\"get\",le=\"+Inf\"} 4\n") != text.npos);
  CHECK(text.find("ouro_time_seconds_sum{op=\"get\"} 0.005") != text.npos);
  CHECK(text.find("ouro_time_seconds_count{op=\"get\"} 4\n") != text.npos);
}

}  // namespace
}  // namespace ouro::api::exposition_test
