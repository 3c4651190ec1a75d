#include "api/monitoring/documents/arcs_json.hpp"

#include "api/monitoring/documents/log_json.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"

#include <nlohmann/json.hpp>

namespace ouro::api::arcs_json_test {
namespace {

using nlohmann::json;

TEST_CASE("the document about arcs has columns for what is there, and for whom hints wait") {
  cluster::Settings settings;
  settings.cluster = 1;
  settings.nodes.push_back({NodeId(1), "n1", "127.0.0.1", 1, 2, "", 1});
  settings.nodes.push_back({NodeId(3), "n3", "127.0.0.1", 3, 4, "", 1});
  kv::ArcFigures figures;
  figures.arcs[2] = {12.34, 0.5, 1000};
  figures.arcs[9] = {0, 1, 0};
  figures.hints[NodeId(3)][9] = 7;
  const cluster::View view = cluster::first_view(settings);

  const json unmeasured = json::parse(arcs_json(figures, view));
  CHECK(unmeasured["arcs"] == json({2, 9}));
  CHECK(unmeasured["reads"] == json({12.3, 0.0}));
  CHECK(unmeasured["writes"] == json({0.5, 1.0}));
  CHECK(unmeasured["bytes"].is_null());
  CHECK(unmeasured["hints"] == json::parse(R"([{"node":"n3","arcs":[9],"hints":[7]}])"));
  figures.measured = true;
  CHECK(json::parse(arcs_json(figures, view))["bytes"] == json({1000, 0}));
}

TEST_CASE("lines of the log are told as they were written, from the level that is asked for") {
  LogTail log;
  log.add(1'000'000, LogLevel::info, "msg=\"node starts\" node=n1");
  log.add(2'000'000, LogLevel::warn, "msg=\"n3 is taken for dead\" event=dead");
  const json all = json::parse(log_json(log, {"log", {}}));
  CHECK(all["lines"].size() == 2);
  const json worst = json::parse(log_json(log, {"log", {{"level", "warn"}, {"lines", "9"}}}));
  CHECK(worst["lines"] == json::parse(R"([{"number":2,"at":"1970-01-01T00:00:02.000Z",
      "level":"warn","text":"msg=\"n3 is taken for dead\" event=dead"}])"));
  CHECK(json::parse(log_json(log, {"log", {{"lines", "1"}}}))["lines"][0]["number"] == 2);
  CHECK(json::parse(log_json(log, {"log", {{"lines", "1"}}}))["truncated"] == true);
  CHECK(all["truncated"] == false);
}

}  // namespace
}  // namespace ouro::api::arcs_json_test
