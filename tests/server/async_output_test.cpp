#include "server/async_output.hpp"

#include "tests/support/catch.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <string>
#include <utility>

namespace ouro::server::async_output_test {
namespace {

constexpr std::chrono::seconds flush_limit{30};

struct OutputPipe {
  explicit OutputPipe(int flags = 0) {
    REQUIRE(::pipe(ends.data()) == 0);
    REQUIRE(::fcntl(ends[1], F_SETFL, flags) == 0);
  }
  ~OutputPipe() {
    for (const int end : ends) ::close(end);
  }
  OutputPipe(const OutputPipe&) = delete;
  OutputPipe& operator=(const OutputPipe&) = delete;

  std::string read_through(std::string_view last) const {
    std::string text;
    std::array<char, 4096> part{};
    while (!text.ends_with(last)) {
      const ssize_t count = ::read(ends[0], part.data(), part.size());
      REQUIRE(count > 0);
      text.append(part.data(), static_cast<std::size_t>(count));
    }
    return text;
  }

  std::array<int, 2> ends{};
};

TEST_CASE("a stalled reader blocks no writer, and every line is either written or counted") {
  for (const int flags : {0, O_NONBLOCK}) {
    CAPTURE(flags);
    const OutputPipe pipe(flags);
    AsyncOutput output(pipe.ends[1], 16, [](std::uint64_t) { return std::string("dropped\n"); });
    constexpr std::uint64_t lines = 2000;  // far more than a pipe and the queue hold
    for (std::uint64_t i = 0; i < lines; ++i) output.write(std::string(2000, 'x') + "!\n");
    output.write("last\n");
    const std::string text = pipe.read_through("last\n");
    CHECK(output.flush(flush_limit));
    CHECK(output.dropped() > 0);
    CHECK(static_cast<std::uint64_t>(std::ranges::count(text, '!')) + output.dropped() == lines);
    CHECK(text.contains("dropped\n"));
  }
}

TEST_CASE("lines for a reader that is gone are counted as dropped") {
  const auto before = std::signal(SIGPIPE, SIG_IGN);
  OutputPipe pipe;
  ::close(std::exchange(pipe.ends[0], -1));
  AsyncOutput output(pipe.ends[1], 16, nullptr);
  for (int i = 0; i < 3; ++i) output.write("line\n");
  CHECK(output.flush(flush_limit));
  CHECK(output.dropped() == 3);
  static_cast<void>(std::signal(SIGPIPE, before));
}

}  // namespace
}  // namespace ouro::server::async_output_test
