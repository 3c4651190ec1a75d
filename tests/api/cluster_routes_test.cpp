#include "api/admin/cluster_problem.hpp"
#include "tests/api/bench.hpp"

namespace cluster_routes_test {

using namespace ouro;
using namespace ouro::api;

namespace {

using namespace std::chrono_literals;

unsigned status_for(Bench& bench, ErrorCode code) {
  bench.administration.applied = Error{code, "because of this"};
  return bench.ask(HttpMethod::post, "/v1/cluster/stage", R"({"action":"leave","node":"n2"})")
      .status;
}

}  // namespace

TEST_CASE("the cluster is told as this node knows it") {
  Bench bench;
  const auto document = bench.json("/v1/cluster");
  CHECK(document["self"] == "n1");
  CHECK(document["metadata"]["leader"] == "n2");
  CHECK(document["members"][0]["reachable"] == true);  // itself
  CHECK(document["members"][2]["reachable"] == false);
  CHECK(document["members"][1]["liveness"]["state"] == "suspect");
  CHECK(bench.json("/v1/transfers")["incoming"].empty());
}

TEST_CASE("what is staged reaches the cluster with its asker and a deadline") {
  Bench bench;
  const auto answer = bench.post("/v1/cluster/stage", R"({"action":"leave","node":"n2"})");
  CHECK(answer["epoch"] == 7);
  CHECK(answer["what"] == "done");
  REQUIRE(bench.administration.asked.has_value());
  CHECK(std::get<cluster::StageLeave>(*bench.administration.asked).node == NodeId(2));
  CHECK(bench.administration.who.starts_with("operator, request "));
  CHECK(bench.administration.deadline == Instant(10s));
}

TEST_CASE("a body that is wrong never reaches the cluster") {
  Bench bench;
  CHECK(bench.ask(HttpMethod::post, "/v1/cluster/stage", "{}").status == 400);
  CHECK(bench.ask(HttpMethod::post, "/v1/cluster/stage", R"({"action":"leave","node":"n9"})")
            .status == 404);
  CHECK(bench.ask(HttpMethod::post, "/v1/cluster/commit", R"({"plan":"1"})").status == 400);
  CHECK(bench.ask(HttpMethod::post, "/v1/cluster/abort").status == 409);
  CHECK(!bench.administration.asked);
  CHECK(!bench.administration.committed);
}

TEST_CASE("a node that answers is not declared lost") {
  Bench bench;
  const auto lost = [&](const std::string& node) {
    return bench.ask(HttpMethod::post, "/v1/cluster/stage",
                     R"({"action":"lost","node":")" + node + R"("})");
  };
  CHECK(lost("n2").status == 409);
  CHECK(!bench.administration.asked);
  CHECK(lost("n3").status == 200);
}

TEST_CASE("a plan is committed by its hash") {
  Bench bench;
  bench.administration.planned = cluster::TopologyPlan();
  bench.administration.planned->hash = 0x1f;
  const std::string hash = bench.post("/v1/cluster/plan")["hash"];
  CHECK(hash == "000000000000001f");
  CHECK(bench.ask(HttpMethod::post, "/v1/cluster/commit", R"({"plan":")" + hash + R"("})").status ==
        200);
  CHECK(bench.administration.committed == 0x1fu);
}

TEST_CASE("each refusal has the status that fits") {
  Bench bench;
  CHECK(status_for(bench, ErrorCode::invalid_argument) == 422);
  CHECK(status_for(bench, ErrorCode::denied) == 422);
  CHECK(status_for(bench, ErrorCode::not_found) == 404);
  CHECK(status_for(bench, ErrorCode::busy) == 409);
  CHECK(status_for(bench, ErrorCode::exists) == 409);
  CHECK(status_for(bench, ErrorCode::stale_epoch) == 409);
  CHECK(status_for(bench, ErrorCode::timeout) == 503);
  CHECK(status_for(bench, ErrorCode::would_block) == 503);
  CHECK(status_for(bench, ErrorCode::connection_lost) == 504);
  CHECK(status_for(bench, ErrorCode::io) == 500);
}

TEST_CASE("only an outcome that nobody knows is called so") {
  CHECK(problem_of(Error{ErrorCode::connection_lost, "x"}, true).indeterminate);
  CHECK(!problem_of(Error{ErrorCode::connection_lost, "x"}, false).indeterminate);
  const Problem no_leader = problem_of(Error{ErrorCode::timeout, "x"}, true);
  CHECK(no_leader.retryable);
  CHECK(!no_leader.indeterminate);
  CHECK(no_leader.code == "no_leader");
}

TEST_CASE("arcs are doubled by their number, and a dry run only tells it") {
  Bench bench;
  const auto look = bench.post("/v1/cluster/double", R"({"dry_run":true})");
  CHECK(look["arcs"] == 256);
  CHECK(look["arcs_after"] == 512);
  CHECK(look["nodes"] == 3);
  CHECK(!bench.administration.asked);
  CHECK(
      bench.ask(HttpMethod::post, "/v1/cluster/double", R"({"dry_run":true,"arcs":300})").status ==
      422);
  bench.post("/v1/cluster/double", R"({"arcs":512})");
  REQUIRE(bench.administration.asked.has_value());
  CHECK(std::get<cluster::DoubleArcs>(*bench.administration.asked).arcs == 512);
}

TEST_CASE("what if nodes were down: the arcs that have no quorum") {
  Bench bench;
  const auto second = bench.post("/v1/ring/what-if", R"({"down":["n1"]})");
  CHECK(second["already_down"][0] == "n3");
  CHECK(second["by_n"][0]["no_reads"].size() == 256);
  bench.peers.all_there = true;
  const auto one = bench.post("/v1/ring/what-if", R"({"down":["n1"]})");
  CHECK(one["down"][0] == "n1");
  CHECK(one["by_n"][0]["no_reads"].empty());
  CHECK(one["by_n"][0]["weakened"] == 256);
  const auto two = bench.post("/v1/ring/what-if", R"({"down":["n1","n3"]})");
  CHECK(two["by_n"][0]["no_writes"].size() == 256);
}

TEST_CASE("what if nodes joined: a plan, and nothing is staged") {
  Bench bench;
  const auto plan =
      bench.post("/v1/ring/what-if", R"({"join":[{"zone":"b","weight":2},{}],"leave":["n2"]})");
  CHECK(plan["arcs"] > 0);
  CHECK(plan["nodes"].size() == 5);
  CHECK(!bench.administration.asked);
  for (const char* body : {"{}", R"({"down":["n1"],"leave":["n2"]})", R"({"join":["b"]})",
                           R"({"join":[{"weight":"2"}]})"}) {
    CAPTURE(std::string(body));
    CHECK(bench.ask(HttpMethod::post, "/v1/ring/what-if", body).status == 400);
  }
}

}  // namespace cluster_routes_test
