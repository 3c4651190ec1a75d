#include "cli/commands/log_lines.hpp"

#include "tests/support/catch.hpp"

namespace log_lines_test {

using namespace ouro::cli;

TEST_CASE("the logs of several nodes are followed in the order of time, each line once") {
  LogLines lines;
  const Json first = Json::parse(R"({"nodes":[
    {"node":"n1","lines":[{"number":1,"at":"2026-01-01T00:00:01.000Z","level":"info","text":"a"},
                          {"number":2,"at":"2026-01-01T00:00:03.000Z","level":"warn","text":"c"}]},
    {"node":"n2","lines":[{"number":9,"at":"2026-01-01T00:00:02.000Z","level":"info","text":"b"}]},
    {"node":"n3","stale":true,"error":"unreachable"}]})");
  CHECK(lines.next(first) ==
        "2026-01-01T00:00:01.000Z n1 info a\n"
        "2026-01-01T00:00:02.000Z n2 info b\n"
        "2026-01-01T00:00:03.000Z n1 warn c\n"
        "? n3: unreachable\n");
  CHECK(lines.next(first).empty());
  const Json restarted = Json::parse(R"({"nodes":[
    {"node":"n2","lines":[{"number":1,"at":"2026-01-01T00:00:09.000Z","level":"info","text":"d"}]}]})");
  CHECK(lines.next(restarted) == "2026-01-01T00:00:09.000Z n2 info d\n");
}

}  // namespace log_lines_test
