#include "api/monitoring/overview/overview_json.hpp"

#include "api/monitoring/overview/arc_health.hpp"
#include "api/monitoring/vitals/vitals_json.hpp"
#include "cluster/state/state_view.hpp"
#include "cluster/swim/serving.hpp"
#include "tests/api/fake_administration.hpp"

#include <nlohmann/json.hpp>

#include <set>
#include <vector>

namespace ouro::api::overview_test {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

std::string vitals_of(std::uint64_t hints) {
  Vitals vitals;
  vitals.version = "1.2";
  vitals.now = 90'000'000;
  vitals.resources.started = 30'000'000;
  vitals.resources.disk_free = 60;
  vitals.resources.disk_total = 100;
  vitals.speed[kv::Operation::get] = {12.34, 5, 50, 500};
  vitals.hints.count = hints;
  vitals.hints.bytes = 10 * hints;
  vitals.hints.oldest_seconds = static_cast<double>(hints);
  if (hints > 0) vitals.hints.targets["n2"] = {hints, 10 * hints};
  return vitals_json(vitals);
}

struct Scene {
  OverviewParts parts;
  std::set<NodeId> silent;

  Scene() {
    const cluster::State state = three_founders();
    parts.state = std::make_shared<const cluster::State>(state);
    parts.view = std::make_shared<const cluster::View>(cluster::view_of(state));
    parts.liveness = std::make_shared<const cluster::LivenessView>();
    parts.leader = parts.self = NodeId(1);
    parts.now = Instant(100s);
    parts.vitals = {{"n1", 1, vitals_of(3), "", {}},
                    {"n2", 0, "", "unreachable", {}},
                    {"n3", 1, vitals_of(4), "", {}}};
    parts.reachable = [this](NodeId node) { return !silent.contains(node); };
  }
  void kill_two() {
    silent.insert(NodeId(2));
    cluster::LivenessView view;
    view.members.emplace_back().id = NodeId(2);
    view.members.back().state = cluster::swim::State::dead;
    view.members.back().since = Instant(60s);
    parts.liveness = std::make_shared<const cluster::LivenessView>(view);
  }
  json document() const {
    OverviewParts all = parts;
    update_findings(all);
    return json::parse(overview_json(all));
  }
};

TEST_CASE("the overview has each node's own numbers, and null for those that did not answer") {
  const json seen = Scene().document();
  CHECK(seen["self"] == "n1");
  CHECK(seen["nodes"][0]["version"] == "1.2");
  CHECK(seen["nodes"][0]["uptime"] == 60);
  CHECK(seen["nodes"][0]["ops"]["get"] == 12.3);
  CHECK(seen["nodes"][0]["latency_us"]["get"]["p999"] == 500);
  CHECK(seen["nodes"][0]["disk"] == json::parse(R"({"used":40,"free":60,"total":100})"));
  CHECK(seen["nodes"][0]["stale"] == false);
  CHECK(seen["nodes"][1]["stale"] == true);
  CHECK(seen["nodes"][1]["error"] == "unreachable");
  CHECK(seen["nodes"][1]["ops"].is_null());
}

TEST_CASE("the overview has the age of a recorded backup, which is never negative") {
  Scene scene;
  CHECK_FALSE(scene.document().contains("last_backup"));
  cluster::State state = *scene.parts.state;
  state.last_backup = cluster::BackupRecord{"id", "/mnt/backups", 1'000'000, 5'000'000, 3, 4};
  scene.parts.state = std::make_shared<const cluster::State>(state);
  scene.parts.wall = 65'000'000;
  CHECK(scene.document()["last_backup"]["age_seconds"] == 60);
  scene.parts.wall = 2'000'000;
  CHECK(scene.document()["last_backup"]["age_seconds"] == 0);
}

TEST_CASE("hints of all nodes add up by target; the oldest counts") {
  const json hints = Scene().document()["hints"];
  CHECK(hints["count"] == 7);
  CHECK(hints["bytes"] == 70);
  CHECK(hints["oldest_seconds"] == 4);
  CHECK(hints["targets"]["n2"]["count"] == 7);
}

TEST_CASE("hints that take a third as much as is free are named as what fills the disk") {
  const auto finding = [](std::uint64_t hints) {
    Scene scene;
    scene.parts.vitals[0].text = vitals_of(hints);
    scene.parts.vitals[2].text = vitals_of(0);
    const json document = scene.document();
    for (const json& advice : document["advice"])
      if (advice["code"] == "hints_fill_disk") return advice["text"].get<std::string>();
    return std::string();
  };
  CHECK(finding(1).empty());
  CHECK(finding(2).starts_with("n1 uses 20 % of its disk for hints"));
}

TEST_CASE("one late report does not change the verdict, but a lasting silence does") {
  Scene scene;
  OverviewParts& parts = scene.parts;
  const MemberFindings current{.arcs = {.arc_count = parts.view->ring().arc_count()}};
  for (NodeDocument& each : parts.vitals) each = {each.node, 1, vitals_json({}, "{}", current), ""};
  update_findings(parts);
  parts.vitals[1] = {"n2", 0, "", "timeout"};
  parts.now += 4s;
  CHECK(scene.document()["replication"]["state"] == "full");
  parts.now += 2s;
  CHECK(scene.document()["replication"]["state"] == "unknown");
}

TEST_CASE("a dead node leaves its arcs with a quorum, and is named with how long it is gone") {
  Scene scene;
  scene.kill_two();
  const json seen = scene.document();
  CHECK(seen["arcs"]["total"] == seen["arcs"]["quorum"]);
  CHECK(seen["health"]["status"] == "degraded");
  CHECK(seen["nodes"][1]["state"] == "dead");
  CHECK(seen["advice"][0]["text"] ==
        "n2 has been unreachable for 40 s: start it. Other nodes store its writes as hints. If it "
        "runs, its /readyz says why it does not serve");
  CHECK(seen["advice"][0]["fix"] ==
        "ouro api GET /readyz --node " + seen["nodes"][1]["http"].get<std::string>());
}

TEST_CASE("a node that rebuilds its arcs does not count as a replica") {
  Scene scene;
  for (NodeDocument& each : scene.parts.vitals) each.text = vitals_of(0);
  cluster::LivenessView view;
  view.members.emplace_back().id = NodeId(2);
  view.members.back().health = cluster::swim::health_not_serving;
  scene.parts.liveness = std::make_shared<const cluster::LivenessView>(view);
  const json seen = scene.document();
  CHECK(seen["arcs"]["full"] == 0);
  CHECK(seen["health"]["status"] == "degraded");
  CHECK(seen["advice"][0]["code"] == "node_not_serving");
  scene.silent = {NodeId(3)};
  CHECK(scene.document()["health"]["status"] == "critical");
}

TEST_CASE("without a majority of an arc's replicas the cluster is critical") {
  Scene scene;
  scene.silent = {NodeId(2), NodeId(3)};
  const json seen = scene.document();
  CHECK(seen["arcs"]["unavailable"] == seen["arcs"]["total"]);
  CHECK(seen["health"]["sentence"].get<std::string>().find("n2 and n3 are down.") !=
        std::string::npos);
  CHECK(seen["health"]["status"] == "critical");
}

TEST_CASE("arcs are judged by the nodes in their lists") {
  const Scene scene;
  const auto with = [&](std::set<NodeId> down) {
    return arc_health(*scene.parts.view, [&](NodeId node) { return !down.contains(node); });
  };
  const std::size_t all = scene.parts.view->ring().arc_count();
  CHECK(with({}) == ArcHealth{all, all, 0, 0});
  CHECK(with({NodeId(3)}) == ArcHealth{all, 0, all, 0});
  CHECK(with({NodeId(1), NodeId(3)}) == ArcHealth{all, 0, 0, all, true});
}

TEST_CASE("an arc is unavailable if requests with any bucket's quorums fail") {
  const auto without_n3 = [](const cluster::BucketProperties& bucket) {
    cluster::ViewParts parts = Scene().parts.view->parts();
    parts.buckets["b"] = bucket;
    return arc_health(cluster::View(std::move(parts)),
                      [](NodeId node) { return node != NodeId(3); });
  };
  cluster::BucketProperties bucket;
  CHECK(without_n3(bucket).unavailable == 0);
  SECTION("one replica") {
    bucket.n = 1;
    const ArcHealth health = without_n3(bucket);
    CHECK(health.unavailable > 0);
    CHECK(health.unavailable < health.total / 2);
    CHECK_FALSE(health.majority_lost);
  }
  SECTION("a write needs all replicas, and no node can stand in") {
    bucket.w = 3;
    CHECK(without_n3(bucket).quorum == 0);
  }
  SECTION("a fallback node stands in") {
    bucket.n = bucket.w = 2;
    bucket.r = 1;
    CHECK(without_n3(bucket).unavailable == 0);
    bucket.sloppy = false;
    CHECK(without_n3(bucket).unavailable > 0);
  }
}

TEST_CASE("the history shows the series that are asked for") {
  History history;
  Row row;
  row[Series::get] = 5;
  history.add(100, row);
  const json all = json::parse(history_json(history, 1, ""));
  CHECK(all["series"].size() == series_names.size());
  const json some = json::parse(history_json(history, 1, "get,put"));
  CHECK(some["series"] == json::parse(R"({"get":[5.0],"put":[0.0]})"));
  CHECK(some["t"] == json::parse("[100]"));
}

TEST_CASE("a history that was copied and restored has its old rows before its new ones") {
  History before, after;
  Row row;
  row[Series::put] = 7;
  for (std::uint64_t second = 1000; second < 2000; ++second) before.add(second, row);
  after.add(2005, Row());
  const auto rows = parse_history_rows(history_rows_json(before.rows_after(0)));
  REQUIRE(rows);
  after.prepend(*rows);
  after.prepend(*rows);
  CHECK(after.fine().size() == History::fine_size);
  CHECK(after.fine().front().row[Series::put] == 7);
  CHECK(after.last_second() == 2005);
  CHECK(after.coarse().size() == before.coarse().size());
  CHECK(before.rows_after(1997).fine.size() == 2);
  CHECK(before.rows_after(1997).coarse.empty());
  CHECK(before.rows_after(3000).fine.size() == History::fine_size);
}

TEST_CASE("a shard is critical once most of its voters are down, stalled or without storage") {
  Scene scene;
  cluster::State state = *scene.parts.state;
  cluster::StrongBucket bucket{.phase = cluster::StrongPhase::active, .shards = {{}, {}}};
  for (cluster::ShardPlacement& shard : bucket.shards)
    shard.voters = {NodeId(1), NodeId(2), NodeId(3)};
  state.strong["s"] = bucket;
  scene.parts.state = std::make_shared<const cluster::State>(state);
  scene.parts.view = std::make_shared<const cluster::View>(cluster::view_of(state));
  const auto outage = [&scene] {
    const json document = scene.document();
    for (const json& advice : document["advice"])
      if (advice["code"] == "shard_no_majority" && advice["severity"] == "critical")
        return advice["text"].get<std::string>();
    return std::string();
  };
  Vitals vitals;
  vitals.stalled_shards["s"] = {1};
  scene.parts.vitals[2].text = vitals_json(vitals);
  CHECK(outage().empty());
  scene.kill_two();
  CHECK(outage().starts_with("shards of bucket s (1 of 2) have no working majority"));
  vitals.faults = {{"shard_storage", "has trouble", "fix"}};
  scene.parts.vitals[2].text = vitals_json(vitals);
  CHECK(outage().starts_with("shards of bucket s (2 of 2)"));
  scene.parts.vitals[2].text = vitals_of(0);
  CHECK(outage().empty());
}

TEST_CASE("malformed history rows are rejected") {
  for (const char* text :
       {"", "[]", "{}", R"({"fine":[[1]],"coarse":[]})", R"({"fine":1,"coarse":[]})"})
    CHECK(!parse_history_rows(text));
}

TEST_CASE("the history resolves CPU usage to a thousandth of a core") {
  History history;
  Row row;
  row[Series::cpu] = 0.0374;
  history.add(100, row);
  CHECK(json::parse(history_json(history, 1, "cpu"))["series"]["cpu"] == json::parse("[0.037]"));
}

TEST_CASE("what the hints' document says is understood, and nonsense is nothing") {
  const HintsOwed owed = parse_hints(
      R"({"targets":[{"node":"n3","hints":2,"bytes":30}],
          "totals":{"hints":2,"bytes":30,"oldest_seconds":1.5,"paused":true}})");
  CHECK(owed.count == 2);
  CHECK(owed.paused);
  CHECK(owed.targets.at("n3").bytes == 30);
  CHECK(parse_hints("[1").count == 0);
  CHECK(parse_hints(R"({"totals":{"hints":"many"}})").count == 0);
}

}  // namespace
}  // namespace ouro::api::overview_test
