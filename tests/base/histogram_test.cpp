#include "base/histogram.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <vector>

namespace ouro::histogram_test {
namespace {

using namespace std::chrono_literals;

double error_of(std::uint64_t got, std::uint64_t wanted) {
  return std::abs(static_cast<double>(got) - static_cast<double>(wanted)) /
         static_cast<double>(std::max<std::uint64_t>(wanted, 1));
}

TEST_CASE("a histogram tells every value back within 1 %") {
  for (std::uint64_t value = 0; value < HistogramBuckets::value_max; value += 1 + value / 97) {
    const std::size_t index = HistogramBuckets::index(value);
    CAPTURE(value);
    REQUIRE(index < HistogramBuckets::count);
    REQUIRE(error_of(HistogramBuckets::value(index), value) < 0.01);
  }
}

TEST_CASE("what is too large for a histogram counts as its greatest value") {
  Histogram histogram;
  histogram.record(~std::uint64_t{0});
  CHECK(histogram.counts().total() == 1);
  CHECK(error_of(histogram.counts().percentile(1), HistogramBuckets::value_max) < 0.01);
}

TEST_CASE("a time before zero counts as zero") {
  Histogram histogram;
  histogram.record(-5ns);
  CHECK(histogram.counts().percentile(1) == 0);
  CHECK(histogram.counts().total() == 1);
}

TEST_CASE("percentiles are those of the recorded values") {
  const std::uint64_t seed = 20261217;
  CAPTURE(seed);
  SeededRandom random(seed);
  Histogram histogram;
  std::vector<std::uint64_t> values;
  for (int i = 0; i < 20000; ++i) {
    values.push_back(random.next() >> (30 + random.next() % 30));
    histogram.record(values.back());
  }
  std::ranges::sort(values);
  for (const double share : {0.01, 0.5, 0.9, 0.99, 0.999, 1.0}) {
    const auto at = static_cast<std::size_t>(share * static_cast<double>(values.size())) - 1;
    CAPTURE(share);
    CHECK(error_of(histogram.counts().percentile(share),
                   std::min(values[at], HistogramBuckets::value_max)) < 0.01);
  }
}

TEST_CASE("the counts of several loops add up, and those of two moments subtract") {
  Histogram one, other;
  for (int i = 0; i < 10; ++i) one.record(100);
  other.record(5000);
  HistogramCounts both = one.counts();
  both += other.counts();
  CHECK(both.total() == 11);
  CHECK(both.at_most(100) == 10);
  CHECK(error_of(static_cast<std::uint64_t>(both.sum()), 6000) < 0.01);

  const HistogramCounts before = one.counts();
  one.record(7);
  CHECK(one.counts().since(before).total() == 1);
  CHECK(one.counts().since(before).percentile(0.5) == 7);
}

TEST_CASE("a histogram without values has percentiles of zero") {
  const HistogramCounts none;
  CHECK(none.percentile(0.99) == 0);
  CHECK(none.sum() == 0);
  CHECK(none.since(none).total() == 0);
}

}  // namespace
}  // namespace ouro::histogram_test
