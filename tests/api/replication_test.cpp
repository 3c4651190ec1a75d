#include "api/monitoring/overview/replication.hpp"

#include "api/monitoring/overview/advice.hpp"
#include "api/monitoring/overview/replication_json.hpp"
#include "api/monitoring/vitals/readings.hpp"
#include "api/monitoring/vitals/recorder.hpp"
#include "cluster/state/state_view.hpp"
#include "kv/repair/arc_status.hpp"
#include "tests/api/fake_administration.hpp"

#include <map>
#include <set>
#include <vector>

namespace ouro::api::replication_test {
namespace {

using namespace std::chrono_literals;
using kv::ReplicaState;

constexpr NodeId n1{1}, n2{2}, n3{3};

/// Three current nodes, and a strong bucket whose two shards n1 leads.
struct Reports {
  Reports() {
    cluster::ShardPlacement shard;
    shard.voters = shard.wanted = shard.replicas = {n1, n2, n3};
    parts.strong["s"] = {.phase = cluster::StrongPhase::active, .shards = {shard, shard}};
    for (const NodeId node : shard.voters) members[node].arcs.arc_count = parts.ring.arc_count();
    members[n1].shards["s"].verified = {0, 1};
  }
  [[nodiscard]] Replication judged() const {
    return judge_replication(cluster::View(parts), members);
  }

  cluster::ViewParts parts = cluster::View(cluster::view_of(three_founders())).parts();
  std::map<NodeId, MemberFindings> members;
};

TEST_CASE("without evidence a cluster is not fully replicated") {
  Reports all;
  REQUIRE(all.judged().state == ReplicationState::full);
  SECTION("a malformed report") { all.members[n2] = parse_findings({{"replicas", 1}}); }
  SECTION("a report about another ring") { all.members[n2].arcs.arc_count *= 2; }
  SECTION("unrepaired corruption") { all.members[n2].corrupt = true; }
  SECTION("a shard without a leader's report") { all.members[n1].shards["s"].verified = {0}; }
  CHECK(all.judged().state == ReplicationState::unknown);
}

TEST_CASE("a bucket is fully replicated only with as many replicas as it asks for") {
  Reports all;
  all.parts.buckets["cache"].n = 1;
  CHECK(all.judged().state == ReplicationState::full);
  all.parts.buckets["five"].n = 5;
  CHECK(all.judged().sentence.ends_with("available, with only 3 replicas."));
  CHECK(all.judged().sentence.starts_with("Bucket five: All "));
}

TEST_CASE("the verdict names the buckets that fail, unless all do") {
  Reports all;
  all.parts.buckets["cache"].n = all.parts.buckets["scratch"].n = 1;
  all.parts.buckets["users"].n = 3;
  all.members[n3].up = false;
  CHECK(all.judged().sentence.starts_with("Buckets cache and scratch: "));
  all.members[n2].up = false;
  CHECK(all.judged().sentence.starts_with("0 of "));
}

TEST_CASE("the verdict leaves the count of moving arcs to the progress of the change") {
  Reports all;
  all.members[n1].arcs.states = {{{n2, 0}, ReplicaState::moving}};
  CHECK(all.judged().sentence.ends_with("arcs are available. Some arcs are moving."));
}

TEST_CASE("a replica is behind if any node says so, and that needs no operator") {
  Reports all;
  std::string expected;
  SECTION("of an arc") {
    all.members[n1].arcs.states = {{{n2, 0}, ReplicaState::behind},
                                   {{n2, 5}, ReplicaState::behind}};
    expected = "arcs are available. n2 is catching up on 2 arcs.";
  }
  SECTION("of a shard") {
    all.members[n1].shards["s"].states = {{{n3, 1}, ReplicaState::behind}};
    expected = "Bucket s: All 2 shards are available. n3 is catching up on 1 shard.";
  }
  SECTION("only a hint has the write") {
    HintsOwed hints;
    hints.targets["n2"].count = 1;
    hints.targets["n3"].count = 0;
    CHECK(overdue_targets(hints).empty());
    SECTION("which is old") { hints.targets["n2"].oldest_seconds = 5; }
    SECTION("which is from an outage") { hints.targets["n2"].from_outage = true; }
    SECTION("which is paused") { hints.paused = true; }
    all.members[n1].overdue_hints = overdue_targets(hints);
    expected = "arcs are available. Hints for n2 are pending.";
  }
  all.members[n1] = parse_findings({{"replicas", findings_json(all.members[n1])}});
  Situation situation;
  situation.replication = all.judged();
  CHECK(situation.replication.state == ReplicationState::behind);
  CHECK(health_status(situation, advise(situation)) == "healthy");
  CHECK(situation.replication.sentence.ends_with(expected));
}

TEST_CASE("a partition that cannot serve is critical although its nodes are up") {
  Reports all;
  SECTION("two replicas of an arc are being rebuilt") {
    all.members[n1].arcs.states = {{{n1, 3}, ReplicaState::rebuilding}};
    CHECK(all.judged().state == ReplicationState::rebuilding);
    all.members[n2].arcs.states = {{{n2, 3}, ReplicaState::rebuilding}};
    CHECK(all.judged().arcs.unavailable == std::set<unsigned>{3});
  }
  SECTION("two replicas have unrepaired files") {
    all.members[n1].corrupt = all.members[n2].corrupt = true;
    all.members[n1].shards[""].failing = {3};
    CHECK(all.judged().state == ReplicationState::unknown);
    all.members[n2].shards[""].failing = {3};
    CHECK(all.judged().sentence.starts_with("Requests can fail in 1 of"));
  }
  SECTION("two disks are full") {
    all.members[n1].rejects_writes = all.members[n2].rejects_writes = true;
    CHECK(all.judged().sentence.contains("n1 and n2 reject writes."));
  }
  SECTION("every replica of a shard has lost rows") {
    for (const NodeId node : {n1, n2, n3}) {
      CHECK(all.judged().shards.at("s").unavailable.empty());
      all.members[node].shards["s"].states = {{{node, 1}, ReplicaState::rebuilding}};
    }
  }
  SECTION("a leader fails requests") { all.members[n1].shards["s"].failing = {0}; }
  Situation situation;
  situation.replication = all.judged();
  CHECK(health_status(situation, advise(situation)) == "critical");
}

TEST_CASE("a comparison tolerates writes in flight, but only if an earlier one dates them") {
  const Instant now(100s);
  kv::OwnerRecord record;
  const auto states = [&] { return kv::compared_states(record, 1s, now); };
  CHECK_FALSE(states());
  record.asked = record.compared = now;
  record.here.batches = record.there.batches = {{{}, now - 1s, now - 2s}};
  CHECK(states() == kv::ComparedStates());
  CHECK_FALSE(kv::compared_states(record, 1s, now + 11s));
  record.there.batches[0].since = now - 3s;
  CHECK(states() == kv::ComparedStates{ReplicaState::current, ReplicaState::behind});
  for (const Instant covered : {Instant(), now - 20s}) {
    record.here.batches[0].covered = covered;
    CHECK(states() == kv::ComparedStates{ReplicaState::behind, ReplicaState::behind});
  }
}

TEST_CASE("losing contact voids a comparison, and what was missed meanwhile is not in flight") {
  const Instant now(100s);
  kv::OwnerRecord record;
  record.asked = record.compared = now - 2s;
  record.unreachable = now - 1s;
  CHECK_FALSE(kv::compared_states(record, 1s, now));
  record.asked = record.compared = now;
  CHECK(kv::compared_states(record, 1s, now) == kv::ComparedStates());
  record.here.batches = record.there.batches = {{{}, now, now - 2s}};
  record.there.batches[0].covered = now - 500ms;
  CHECK(kv::compared_states(record, 1s, now) ==
        kv::ComparedStates{ReplicaState::behind, ReplicaState::current});
}

TEST_CASE("the read pool is saturated while many jobs wait long") {
  Readings now;
  now.read_wait.add(HistogramBuckets::index(200'000'000), 10);
  CHECK_FALSE(is_read_pool_saturated({}, now));
  now.read_wait.add(HistogramBuckets::index(1000), 40);
  CHECK(is_read_pool_saturated({}, now));
  CHECK_FALSE(is_read_pool_saturated(now, now));
  now.read_wait.add(HistogramBuckets::index(1000), 400);
  CHECK_FALSE(is_read_pool_saturated({}, now));
}

}  // namespace
}  // namespace ouro::api::replication_test
