#include "cli/commands/region_report.hpp"

#include "cli/commands/cluster_commands.hpp"
#include "cli/commands/key_commands.hpp"
#include "tests/cli/parsed_arguments.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <string>
#include <string_view>

namespace region_report_test {

using namespace ouro;
using namespace ouro::cli;

namespace {

bool has(std::string_view text, std::string_view part) { return text.contains(part); }

Json overview() {
  return Json::parse(R"({
    "regions":[
      {"name":"eu","first":true,"nodes":3,"up":3,"votes":3,"majority":true,"reachable":true},
      {"name":"us","first":false,"nodes":3,"up":0,"votes":2,"majority":false,"reachable":false}],
    "region_links":[
      {"from":"us","to":"eu","reachable":false,"lag_seconds":42,"bytes_per_second":0},
      {"from":"eu","to":"us","reachable":false,"lag_seconds":null,"round_trip_ms":null}]})");
}

Json loss_of_us() {
  return Json::parse(R"({"region":"us","nodes":["n4","n5"],"buckets_lost":["logs"],
    "buckets_lost_count":3,"loses_unconfigured":false,"buckets_reduced":["users"],
    "buckets_reduced_count":1,"metadata":{"votes":{"eu":3},"majority":"eu"},"warnings":[]})");
}

}  // namespace

TEST_CASE("documents without regions add nothing to a report") {
  CHECK(region_tables(Json::object()).empty());
  CHECK(lag_summary(Json::object()).empty());
  CHECK(region_plan_lines(Json::object()).empty());
}

TEST_CASE("the region tables show the majority, an unreachable region and the lag") {
  const std::string text = region_tables(overview());
  CAPTURE(text);
  CHECK(has(text, "eu (first)"));
  CHECK(has(text, "3 (majority)"));
  CHECK(has(text, "0 of 3"));
  CHECK(has(text, "42"));
}

TEST_CASE("a plan says what crosses the link and which region holds the majority") {
  CHECK(region_plan_lines(Json::parse(R"({"crossings":[{"from":"eu","to":"us","bytes":null}],
          "metadata":{"votes":{"eu":2,"us":2,"ap":1},"majority":null}})")) ==
        "crosses the link from eu to us: size unknown\n"
        "metadata votes afterwards: eu 2, us 2, ap 1; no single region holds the majority\n");
}

TEST_CASE("the report of a lost region names the lag and the buckets that are lost") {
  const std::string text = region_loss_text(loss_of_us(), overview());
  CAPTURE(text);
  CHECK(has(text, "eu may lack the writes that us accepted in the last 42"));
  CHECK(has(text, "whose keys are all lost: logs and 2 more\n"));
  CHECK(has(text, "continue in their other regions: users\n"));
  CHECK(has(region_loss_text(loss_of_us(), Json()), "lag: unknown\n"));
}

TEST_CASE("the report of a lost region says what prevents the declaration") {
  Json regions = overview();
  CHECK_FALSE(has(region_loss_text(loss_of_us(), regions), "warning"));
  regions["regions"][1]["majority"] = true;
  CHECK(has(region_loss_text(loss_of_us(), regions), "needs --recover"));
  regions["regions"][1].update({{"up", 2}, {"reachable", true}});
  CHECK(has(region_loss_text(loss_of_us(), regions), "is reachable: 2 of its 3 nodes are up"));
}

TEST_CASE("a region's name cannot add a line to a report or control the terminal") {
  Json loss = loss_of_us();
  loss["region"] = "{}\n\x1b[2J";
  CHECK(has(region_loss_text(loss, Json()), R"(Declaring region {}\n\x1b[2J lost)"));
}

TEST_CASE("commands take a region in place of nodes, and a scope") {
  CHECK(must_be<ClusterCommand>({"cluster", "lost", "--region", "us"}).region == "us");
  CHECK(must_be<ClusterCommand>({"cluster", "rename-region", "default", "eu"}).new_name == "eu");
  CHECK(must_be<KeyCommand>({"get", "users", "ann", "--scope", "each"}).scope == "each");
  CHECK(must_be<ClusterCommand>({"cluster", "lost", "n4", "--region", "us", "--recover"}).recover);
  must_be<Usage>({"cluster", "lost", "n4", "--recover"});
  must_be<Usage>({"get", "users", "ann", "--scope", "near"});
}

}  // namespace region_report_test
