#include "cli/commands/cluster_report.hpp"

#include "cli/commands/cluster_commands.hpp"
#include "cli/report.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

namespace cluster_report_test {

using namespace ouro;
using namespace ouro::cli;

namespace {

using Json = nlohmann::json;

Json member(const std::string& name, const std::string& status, const std::string& looks) {
  return {
      {"name", name},
      {"status", status},
      {"zone", ""},
      {"weight", 1},
      {"boot", 2},
      {"lost", false},
      {"http", "http://" + name + ":7070"},
      {"peer", name + ":7170"},
      {"liveness", {{"state", looks}, {"degraded", false}, {"round_trip_us", 1500}, {"epoch", 9}}}};
}

Json three_nodes() {
  return {
      {"cluster", "00000000000000ab"},
      {"epoch", 9},
      {"self", "n1"},
      {"members",
       {member("n1", "active", "alive"), member("n2", "active", "dead"),
        member("n3", "staged", "alive")}},
      {"metadata",
       {{"leader", "n1"},
        {"term", 4},
        {"voters", {"n1"}},
        {"outgoing", Json::array()},
        {"learners", {"n2", "n3"}},
        {"problem", ""}}},
      {"staged",
       {{{"action", "replace"}, {"node", "n3"}, {"replaces", "n2"}, {"zone", "b"}, {"weight", 5}}}},
      {"change", nullptr}};
}

Json change() {
  return {{"id", 12},
          {"aborting", false},
          {"arcs", 10},
          {"actions", Json::array()},
          {"phases", {{"before", 4}, {"write_both", 3}, {"read_new", 1}, {"after", 2}}},
          {"waits_for",
           {{{"node", "n3"}, {"for", "data"}, {"arcs", 3}, {"state", "alive"}},
            {{"node", "n2"}, {"for", "epoch"}, {"arcs", 1}, {"state", "dead"}}}}};
}

Json plan() {
  const Json share{{"arcs", 128}, {"replicas", 256}, {"bytes", 3 << 20}};
  return {{"hash", "0123456789abcdef"},
          {"epoch", 9},
          {"actions", {{{"action", "leave"}, {"node", "n2"}}}},
          {"arcs", 7},
          {"replicas", 8},
          {"bytes", 3 << 20},
          {"seconds", 1},
          {"nodes", {{{"node", "n1"}, {"before", share}, {"after", share}}}},
          {"links", {{{"from", "n1"}, {"to", "n3"}, {"replicas", 8}, {"bytes", 3 << 20}}}},
          {"quorums",
           {{{"n", 3},
             {"reads_before", 1},
             {"writes_before", 0},
             {"reads_during", -1},
             {"writes_during", 0}}}},
          {"warnings", {"n2 looks dead"}}};
}

bool has(const Result<std::string>& text, const std::string& part) {
  REQUIRE(text.has_value());
  CAPTURE(*text);
  return text->find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("the status shows versions, and offers a feature level once every node supports it") {
  Json cluster = three_nodes();
  cluster["feature_level"] = 1;
  for (std::size_t i = 0; i < 3; ++i) {
    cluster["members"][i]["id"] = i + 1;
    cluster["members"][i]["feature_level_max"] = i == 1 ? 1 : 2;
  }
  const Json overview{{"nodes",
                       {{{"id", 1}, {"version", "0.2.0"}},
                        {{"id", 2}, {"version", "0.1.0"}},
                        {{"id", 3}, {"version", nullptr}}}}};
  const Result<std::string> merged = with_versions(cluster.dump(), overview.dump());
  REQUIRE(merged);
  const Result<std::string> mixed = cluster_text(*merged);
  REQUIRE(mixed);
  CHECK(mixed->find("feature level 1\n") != std::string::npos);
  CHECK(mixed->find("n1:7170  0.2.0    2\n") != std::string::npos);
  CHECK(mixed->find("n2:7170  0.1.0    1\n") != std::string::npos);
  CHECK(mixed->find("n3:7170  -        2\n") != std::string::npos);

  cluster["members"][1]["feature_level_max"] = 2;
  const Result<std::string> upgraded = cluster_text(cluster.dump());
  REQUIRE(upgraded);
  CHECK(upgraded->find("ouro cluster feature-level 2") != std::string::npos);
}

TEST_CASE("the status is a table of members with what looks wrong") {
  const Result<std::string> text = cluster_text(three_nodes().dump());
  CHECK(has(text, "cluster 00000000000000ab  epoch 9"));
  CHECK(has(text, "leader n1, term 4; voters: n1"));
  CHECK(has(text, "n2    active  dead      -     1       learner   9      1.5 ms"));
  CHECK(has(text, "replace  n2 with n3  weight 5  zone b"));
}

TEST_CASE("a lost, a slow and an unknown node are told apart") {
  Json cluster = three_nodes();
  cluster["members"][0]["liveness"]["degraded"] = true;
  cluster["members"][1]["lost"] = true;
  cluster["members"][2]["liveness"] = nullptr;
  const Result<std::string> text = cluster_text(cluster.dump());
  CHECK(has(text, "n1    active  degraded"));
  CHECK(has(text, "n2    active  lost"));
  CHECK(has(text, "n3    staged  ?"));
}

TEST_CASE("a cluster without a leader says so") {
  Json cluster = three_nodes();
  cluster["metadata"]["leader"] = nullptr;
  CHECK(has(cluster_text(cluster.dump()), "no known leader"));
}

TEST_CASE("a running change says how far it is and whom it waits for") {
  Json cluster = three_nodes();
  cluster["change"] = change();
  const Result<ChangeProgress> progress = change_progress(cluster.dump());
  REQUIRE(progress.has_value());
  CHECK(progress->runs);
  CHECK(progress->line ==
        "change 12: 2 of 10 arcs done, 3 copying, 1 switching, 4 pending; waiting for n3 to fetch "
        "3 arcs, n2 to acknowledge the change of 1 arc (liveness: dead)");
  CHECK(has(cluster_text(cluster.dump()), progress->line));
  cluster["change"]["aborting"] = true;
  CHECK(has(cluster_text(cluster.dump()), "abort 12: "));
}

TEST_CASE("the rest of a change has a time only while one is known") {
  Json left{{"arcs", 2}, {"bytes", 3 << 20}, {"seconds", 600}};
  const auto text = [&] { return *remaining_text(Json{{"remaining", left}}.dump()); };
  CHECK(text() == "remaining: 2 arcs, 3.0 MiB, about 10 min");
  left["total_bytes"] = 4 << 20;
  left["seconds"] = nullptr;
  CHECK(text() == "remaining: 2 arcs, 3.0 MiB of 4.0 MiB, time unknown");
  left["stalled"] = true;
  left["nodes"] = {{{"node", "n3"}, {"stalled", false}}, {{"node", "n4"}, {"stalled", true}}};
  CHECK(text() == "remaining: 2 arcs, 3.0 MiB of 4.0 MiB, stalled on n4");
  left["arcs"] = 0;
  CHECK(text().empty());
}

TEST_CASE("what keeps arcs from coming is told once for all of them") {
  const Json waits{{"arc", 1}, {"problem", "waits for n3 (it looks dead)"}};
  const Json fine{{"arc", 2}, {"problem", ""}};
  const Json nodes{{{"node", "n1"}, {"incoming", Json::array()}},
                   {{"node", "n3"}, {"stale", true}, {"error", "no answer"}},
                   {{"node", "n4"}, {"incoming", {waits, fine, waits}}}};
  const Result<std::string> text = obstacles_text(Json{{"nodes", nodes}}.dump());
  REQUIRE(text.has_value());
  CHECK(*text == "  n4, 2 arcs: waits for n3 (it looks dead)\n");
}

TEST_CASE("when no change runs there is nothing to follow") {
  const Result<ChangeProgress> progress = change_progress(three_nodes().dump());
  REQUIRE(progress.has_value());
  CHECK(!progress->runs);
}

TEST_CASE("a followed change is found by its id, whatever runs after it") {
  const char* const cluster = R"({"epoch":40,"change":{"began":30},"ended_changes":[
      {"began":10,"ended":15,"outcome":"rolled_back"},{"began":20,"ended":20,"outcome":"completed"}]})";
  CHECK(*change_result(cluster, 5) == ChangeResult::unknown);
  CHECK(*change_result(cluster, 10) == ChangeResult::rolled_back);
  CHECK(*change_result(cluster, 20) == ChangeResult::completed);
  CHECK(*change_result(cluster, 30) == ChangeResult::pending);
  CHECK(*change_result(cluster, 41) == ChangeResult::pending);
}

TEST_CASE("who waits to join is told with how others would") {
  CHECK(has(joiners_text(three_nodes().dump()), "replace  n2 with n3"));
  CHECK(has(joiners_text(three_nodes().dump()), "ouro serve --join n1:7170"));
  Json cluster = three_nodes();
  cluster["staged"] = Json::array();
  CHECK(has(joiners_text(cluster.dump()), "no node is waiting to join"));
}

TEST_CASE("a plan shows moves, links, quorums, warnings and how to begin it") {
  const Result<std::string> text = plan_text(plan().dump());
  CHECK(has(text, "leave    n2"));
  CHECK(has(text, "7 arcs to move; 8 replicas to copy, 3.0 MiB, in about 1 s"));
  CHECK(has(text, "n1    n3  8         3.0 MiB"));
  CHECK(has(text, "now: 1 for reads, 0 for writes; during the change: none (quorum not met), 0"));
  CHECK(has(text, "warning: n2 looks dead"));
  CHECK(has(text, "ouro cluster commit --plan 0123456789abcdef"));
}

TEST_CASE("counts of one are in the singular") {
  Json small = plan();
  small["arcs"] = 1;
  small["replicas"] = 1;
  CHECK(has(plan_text(small.dump()), "1 arc to move; 1 replica to copy"));
  CHECK(has(doubling_text(R"({"arcs":8,"arcs_after":16,"nodes":1})"), "8 arcs for 1 node;"));
}

TEST_CASE("a plan says what keeps loads from following the weights") {
  Json uneven = plan();
  CHECK(!has(plan_text(uneven.dump()), "shares:"));
  uneven["binding"] = "none";
  CHECK(!has(plan_text(uneven.dump()), "shares:"));
  uneven["binding"] = "coarse";
  CHECK(has(plan_text(uneven.dump()), "shares: uneven"));
  CHECK(has(plan_text(uneven.dump()), "ouro cluster double"));
}

TEST_CASE("sizes that nobody knows are not told as nothing") {
  Json unknown = plan();
  unknown["bytes"] = nullptr;
  unknown["seconds"] = nullptr;
  unknown["links"][0]["bytes"] = nullptr;
  CHECK(has(plan_text(unknown.dump()), "8 replicas to copy, size unknown\n"));
  CHECK(has(plan_text(unknown.dump()), "n1    n3  8         ?"));
  CHECK(has(plan_text(unknown.dump()), "To apply it"));
  CHECK(!has(imagined_text(unknown.dump()), "To apply it"));
}

TEST_CASE("what is no answer of a node is not understood") {
  for (const char* text : {"", "[]", "{}", "{\"change\":1}"}) {
    CAPTURE(text);
    CHECK(!cluster_text(text).has_value());
    CHECK(!joiners_text(text).has_value());
    CHECK(!plan_text(text).has_value());
    CHECK(!applied_text(text).has_value());
    CHECK(!change_progress(text).has_value());
    CHECK(!obstacles_text(text).has_value());
  }
}

TEST_CASE("a cluster command is one request") {
  using What = ClusterCommand::What;
  ClusterCommand command;
  command.what = What::status;
  CHECK(request_of(command).target == "/v1/cluster");
  CHECK(request_of(command).method == "GET");
  command.what = What::replace;
  command.node = "n2";
  command.with = "n5";
  CHECK(request_of(command).target == "/v1/cluster/stage");
  CHECK(request_of(command).body == R"({"action":"replace","node":"n2","with":"n5"})");
  command.what = What::abort;
  CHECK(request_of(command).body == "{}");
  command.change = 7;
  CHECK(request_of(command).body == R"({"change":7})");
  command.what = What::commit;
  command.plan = "1f";
  CHECK(request_of(command).target == "/v1/cluster/commit");
  CHECK(request_of(command).body == R"({"plan":"1f"})");
}

TEST_CASE("sizes are told in the unit that fits") {
  CHECK(size_text(0) == "0 bytes");
  CHECK(size_text(1) == "1 byte");
  CHECK(size_text(1023) == "1023 bytes");
  CHECK(size_text(1536) == "1.5 KiB");
  CHECK(size_text(std::uint64_t{1} << 50) == "1024.0 TiB");
}

}  // namespace cluster_report_test
