#include "api/monitoring/documents/hints_json.hpp"

#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"

#include <nlohmann/json.hpp>

namespace ouro::api::hints_json_test {
namespace {

TEST_CASE("the document about hints names targets and adds them up") {
  cluster::Settings settings;
  settings.cluster = 1;
  settings.nodes.push_back({NodeId(1), "n1", "127.0.0.1", 1, 2, "", 1});
  settings.nodes.push_back({NodeId(3), "n3", "127.0.0.1", 3, 4, "", 1});
  const WallTime now = 1'700'000'000'000'000;
  kv::HintReport report;
  report.stored_total = 9;
  report.targets.push_back({NodeId(3), 2, 300, now - 2'500'000, kv::HintState::delivering, 10, ""});
  report.targets.push_back({NodeId(8), 1, 50, now - 90'000'000, kv::HintState::waiting, 0, "why"});

  const auto document =
      nlohmann::json::parse(hints_json(report, cluster::first_view(settings), now));
  CHECK(document["targets"][0]["node"] == "n3");
  CHECK(document["targets"][0]["oldest_seconds"] == 2.5);
  CHECK(document["targets"][0]["state"] == "delivering");
  CHECK(document["targets"][1]["node"] == "#8");
  CHECK(document["targets"][1]["last_error"] == "why");
  CHECK(document["stored_total"] == 9);
  CHECK(document["totals"]["hints"] == 3);
  CHECK(document["totals"]["bytes"] == 350);
  CHECK(document["totals"]["oldest_seconds"] == 90.0);
}

}  // namespace
}  // namespace ouro::api::hints_json_test
