#include "runtime/log_tail.hpp"

#include "tests/support/catch.hpp"

#include <string>

namespace ouro::log_tail_test {
namespace {

TEST_CASE("the newest lines of a log can be had by their level") {
  LogTail tail;
  tail.add(1, LogLevel::info, "a");
  tail.add(2, LogLevel::error, "b");
  tail.add(3, LogLevel::debug, "c");
  tail.add(4, LogLevel::warn, "d");
  const auto worst = tail.newest(10, LogLevel::warn);
  REQUIRE(worst.size() == 2);
  CHECK(worst[0].text == "b");
  CHECK(worst[1].number == 4);
  CHECK(tail.newest(1).front().text == "d");
  CHECK(log_level("warn") == LogLevel::warn);
  CHECK_FALSE(log_level("loud").has_value());
}

TEST_CASE("a log takes no more memory than it may") {
  LogTail tail;
  for (std::size_t i = 0; i < 2 * LogTail::lines_max; ++i) tail.add(i, LogLevel::info, "short");
  CHECK(tail.newest(-1).size() == LogTail::lines_max);
  const std::string longest(10 * LogTail::line_max, 'x');
  for (std::size_t i = 0; i < LogTail::lines_max; ++i) tail.add(i, LogLevel::info, longest);
  std::size_t bytes = 0;
  for (const LogTail::Line& line : tail.newest(-1)) bytes += line.text.size();
  CHECK(bytes <= LogTail::bytes_max);
  CHECK(tail.newest(1).front().text.size() == LogTail::line_max);
}

}  // namespace
}  // namespace ouro::log_tail_test
