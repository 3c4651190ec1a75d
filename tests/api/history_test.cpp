#include "api/monitoring/vitals/history.hpp"

#include "tests/support/catch.hpp"

namespace ouro::api::history_test {
namespace {

Row row_with(double get, double p99) {
  Row row;
  row[Series::get] = get;
  row[Series::get_p99_us] = p99;
  return row;
}

TEST_CASE("ten seconds become one row: the mean of rates, the greatest of latencies") {
  History history;
  for (std::uint64_t second = 1000; second < 1011; ++second)
    history.add(second, row_with(second < 1005 ? 10 : 20, static_cast<double>(second)));
  REQUIRE(history.coarse().size() == 1);
  CHECK(history.coarse().front().second == 1000);
  CHECK(history.coarse().front().row[Series::get] == 15);
  CHECK(history.coarse().front().row[Series::get_p99_us] == 1009);
  CHECK(history.fine().size() == 11);
}

TEST_CASE("the past is bounded: ten minutes by the second, six hours by ten") {
  History history;
  for (std::uint64_t second = 0; second < 8 * 3600; ++second) history.add(second, row_with(1, 1));
  CHECK(history.fine().size() == 600);
  CHECK(history.coarse().size() == 2160);
  CHECK(history.fine().back().second == 8 * 3600 - 1);
}

TEST_CASE("a clock that was set back begins a new past") {
  History history;
  history.add(5000, row_with(1, 1));
  history.add(4000, row_with(2, 2));
  REQUIRE(history.fine().size() == 1);
  CHECK(history.fine().front().second == 4000);
}

}  // namespace
}  // namespace ouro::api::history_test
