#include "tests/api/bench.hpp"

namespace hints_routes_test {

using namespace ouro;
using namespace ouro::api;

TEST_CASE("an operator pauses the deliveries to one node or to all") {
  Bench bench;
  CHECK(bench.post("/v1/hints/pause", R"({"target":"n3"})")["paused"] == true);
  CHECK(bench.hints.asked == NodeId(3));
  CHECK(bench.hints.paused == true);
  CHECK(bench.post("/v1/hints/resume")["paused"] == false);
  CHECK_FALSE(bench.hints.asked.has_value());
  CHECK(bench.hints.paused == false);
}

TEST_CASE("an operator is told when a node has all that was kept for it, or that it has not") {
  Bench bench;
  const std::string body = R"({"target":"n2","timeout_ms":1500})";
  CHECK(bench.post("/v1/hints/sync", body)["synced"] == true);
  CHECK(bench.hints.asked == NodeId(2));
  CHECK(bench.hints.deadline == Instant(1500ms));
  bench.hints.answer = Error{ErrorCode::timeout, "still away"};
  CHECK(bench.ask(HttpMethod::post, "/v1/hints/sync", body).status == 504);
}

TEST_CASE("what is wrong with a request about hints is said by name") {
  Bench bench;
  const auto status = [&](std::string_view path, std::string body) {
    return bench.ask(HttpMethod::post, path, std::move(body)).status;
  };
  CHECK(status("/v1/hints/pause", R"({"target":"n9"})") == 404);
  CHECK(status("/v1/hints/pause", R"({"targets":"n2"})") == 400);
  CHECK(status("/v1/hints/sync", "{}") == 400);
  CHECK_FALSE(bench.hints.asked.has_value());
  bench.hints.answer = Error{ErrorCode::unreachable, "not done by n2"};
  CHECK(status("/v1/hints/pause", "{}") == 503);
}

}  // namespace hints_routes_test
