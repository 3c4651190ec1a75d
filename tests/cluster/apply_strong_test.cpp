// Strong buckets in the metadata: creation, placement, recovery and the drop.
#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/shard_placement.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/strong_fixture.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace ouro::cluster::apply_strong_test {

using namespace testing;

/// The most replicas and the most preferred leaders on one node.
std::pair<unsigned, unsigned> busiest(const StrongBucket& bucket) {
  std::map<NodeId, unsigned> replicas, leaders;
  std::pair<unsigned, unsigned> most;
  for (const ShardPlacement& shard : bucket.shards) {
    for (const NodeId node : shard.wanted) most.first = std::max(most.first, ++replicas[node]);
    most.second = std::max(most.second, ++leaders[shard.wanted.front()]);
  }
  return most;
}

TEST_CASE("a name is suspended until its strong bucket is active or the creation is cancelled") {
  State state = founded(3);
  const CreateStrong suspend{"b", CreateStep::suspend, 0, strong_properties(4)};
  const Epoch since = done(state, suspend).epoch;
  CHECK(view_of(state).strong("b") != nullptr);
  CHECK(view_of(state).bucket("b").value_max == 0);
  CHECK(refused(state, suspend).code == ErrorCode::busy);
  CHECK(refused(state, SetBucket{"b", {}}).code == ErrorCode::busy);
  CHECK(refused(state, TruncateBucket{"b"}).code == ErrorCode::busy);

  done(state, CreateStrong{"b", CreateStep::cancel, since});
  CHECK(view_of(state).strong("b") == nullptr);
  CHECK(view_of(state).bucket("b") == state.defaults);
  CHECK(refused(state, CreateStrong{"b", CreateStep::activate, since, strong_properties(4)}).code ==
        ErrorCode::busy);

  create_strong_bucket(state, "b", strong_properties(4));
  unchanged(state, CreateStrong{"b", CreateStep::cancel, since});
  CHECK(bucket(state, "b").generation > 1);
  CHECK(bucket(state, "b").value_max == StateLimits::strong_value_bytes);
  const Result<State> read = decode_state(encode_state(state));
  REQUIRE(read.has_value());
  CHECK(read->strong.at("b") == state.strong.at("b"));
}

TEST_CASE("properties that break a rule of strong buckets are refused") {
  State state = founded(3);
  BucketProperties with_quorum = strong_properties(1);
  with_quorum.w = 3;
  for (const BucketProperties& wrong :
       {strong_properties(0), strong_properties(3), strong_properties(512), strong_properties(1, 2),
        with_quorum})
    CHECK(refused(state, CreateStrong{"b", CreateStep::suspend, 0, wrong}).code ==
          ErrorCode::invalid_argument);
  CHECK(refused(state, SetDefaults{strong_properties(1)}).code == ErrorCode::invalid_argument);

  create_strong_bucket(state, "b", strong_properties(2));
  CHECK(refused(state, SetBucket{"b", strong_properties(4)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, SetBucket{"b", {}}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, TruncateBucket{"b"}).code == ErrorCode::invalid_argument);
  done(state, SetBucket{"b", strong_properties(2, 1)});
  CHECK(state.strong.at("b").shards[0].wanted.size() == 1);
  CHECK(state.strong.at("b").shards[0].replicas.size() == 3);
}

TEST_CASE("below level 6, no node gets more than 256 shard replicas") {
  State state = founded(3);
  for (const char* name : {"a", "b", "c", "d"})
    create_strong_bucket(state, name, strong_properties(64));
  CHECK(refused(state, CreateStrong{"e", CreateStep::suspend, 0, strong_properties(1)}).code ==
        ErrorCode::invalid_argument);
}

TEST_CASE("three more nodes halve the load of the busiest, and the change waits for the shards") {
  State state = founded(3);
  create_strong_bucket(state, "b", strong_properties(32));
  CHECK(busiest(state.strong.at("b")) == std::pair(32u, 11u));
  for (const std::uint64_t instance : {4u, 5u, 6u})
    done(state, join(instance, "n" + std::to_string(instance)));
  done(state, plan(state));
  const auto [replicas, leaders] = busiest(state.strong.at("b"));
  CHECK(replicas == 16);
  CHECK(leaders <= 7);
  carry_on(state);
  REQUIRE(state.change.has_value());
  CHECK(refused(state, ReportShard{"b", 0, state.era, state.epoch + 1}).code ==
        ErrorCode::stale_epoch);
  report_all(state, "b");
  CHECK_FALSE(state.change.has_value());

  const StrongBucket before = state.strong.at("b");
  done(state, DoubleArcs{32});
  CHECK(state.strong.at("b") == before);
}

void join_one_node(State& state) {
  Join joining = join(50, "new");
  joining.registration.features.max = state.feature_level;
  done(state, joining);
  done(state, plan(state));
}

TEST_CASE("from level 6, a new node takes its share of each bucket", "[bucket_balance]") {
  for (const unsigned level : {5U, 6U}) {
    State state = founded_at(level, 3);
    create_strong_bucket(state, "orders", strong_properties(8));
    for (int number = 0; number < 24; ++number)
      create_strong_bucket(state, "locks" + std::to_string(number), strong_properties(1));
    join_one_node(state);
    CHECK(busiest(state.strong.at("orders")).first == (level == 6 ? 6U : 8U));
    if (level == 6) CHECK(busiest(state.strong.at("orders")).second == 2);
    CHECK(most_shard_replicas(state) == 24);
  }
}

TEST_CASE("large and small buckets are spread by weight", "[bucket_balance]") {
  State state = founded_at(6, 3);
  state.table.seats.at(NodeId(1)).weight *= 2;
  for (int number = 0; number < 16; ++number)
    create_strong_bucket(state, "small" + std::to_string(number), strong_properties(1, 1));
  CHECK(most_shard_replicas(state) == 8);
  create_strong_bucket(state, "large", strong_properties(32, 1));
  CHECK(busiest(state.strong.at("large")).first == 16);
}

/// With the buckets b0, b1 and so on, of 256 shards each.
State with_full_buckets(unsigned nodes, int buckets) {
  State state = founded_at(6, nodes);
  for (int number = 0; number < buckets; ++number)
    create_strong_bucket(state, "b" + std::to_string(number), strong_properties(shards_max));
  return state;
}

TEST_CASE("a lost node is removed beyond the limit, with a warning", "[replica_limit]") {
  State state = with_full_buckets(4, 9);
  done(state, ForgetLost{{NodeId(4)}, false});
  done(state, StageLeave{NodeId(4)});
  const Result<TopologyPlan> planned = plan_change(state, {});
  REQUIRE(planned.has_value());
  CHECK(std::ranges::any_of(planned->warnings, [](const std::string& warning) {
    return warning.starts_with("a node would have 2304 shard replicas; the limit is 2048");
  }));
  done(state, commit_of(*planned));
  CHECK(refused(state, CreateStrong{"c", CreateStep::suspend, 0, strong_properties(1)}).code ==
        ErrorCode::invalid_argument);
}

TEST_CASE("beyond the limit, a bucket is replaced by one that is no larger", "[replica_limit]") {
  State state = with_full_buckets(4, 9);
  create_strong_bucket(state, "c", strong_properties(1));
  done(state, ForgetLost{{NodeId(4)}, false});
  done(state, BeginRestore{1, "", {"c"}});
  CHECK(refused(state, ReplaceBucket{"c", 1, strong_properties(2)}).code ==
        ErrorCode::invalid_argument);
  done(state, ReplaceBucket{"c", 1, strong_properties(1)});
  report_all(state, "c", true);
  CHECK(state.strong.at("c").phase == StrongPhase::active);
}

TEST_CASE("growth by size stops at half of the limit", "[replica_limit]") {
  State state = with_full_buckets(3, 4);
  create_strong_bucket(state, "c", strong_properties(1));
  CHECK(refused(state, GrowShards{"c", state.era, 1}).code == ErrorCode::invalid_argument);
  done(state, SetBucket{"c", strong_properties(2)});
  CHECK(state.strong.at("c").count() == 2);
}

TEST_CASE("the voters of a shard are in different zones") {
  Founding six = founding(6);
  for (Founder& founder : six.founders)
    founder.seat.zone = std::to_string((to_integer(founder.id) - 1) / 2);
  State state = *found(six);
  create_strong_bucket(state, "b", strong_properties(16));
  for (const ShardPlacement& shard : state.strong.at("b").shards) {
    std::set<std::string> zones;
    for (const NodeId node : shard.wanted) zones.insert(seat(state, node)->zone);
    CHECK(zones.size() == 3);
  }
}

TEST_CASE("a drop completes once every shard is sealed, and the next bucket has a higher era") {
  State state = founded(3);
  create_strong_bucket(state, "b", strong_properties(2));
  const Era first = state.era;
  CHECK(refused(state, ReportShard{"b", 0, first, 0, true}).code == ErrorCode::stale_epoch);
  done(state, DropBucket{"b"});
  done(state, ReportShard{"b", 0, first, 0, true});
  CHECK(bucket(state, "b").conflicts == Conflicts::strong);
  done(state, ReportShard{"b", 1, first, 0, true});
  CHECK(state.strong.empty());
  CHECK(bucket(state, "b").conflicts == Conflicts::siblings);

  done(state, RaiseEra{500});
  unchanged(state, RaiseEra{400});
  CHECK(refused(state, RaiseEra{era_max}).code == ErrorCode::invalid_argument);
  create_strong_bucket(state, "b", strong_properties(2));
  CHECK(state.strong.at("b").first_era == 501);
  done(state, RaiseEra{501, "b"});
  unchanged(state, RaiseEra{501, "b"});
  CHECK(state.strong.at("b").era == 502);
}

TEST_CASE("a drop does not wait for a shard whose majority is declared lost") {
  State state = founded(3);
  create_strong_bucket(state, "b", strong_properties(1));
  done(state, DropBucket{"b"});
  done(state, ForgetLost{{NodeId(2), NodeId(3)}, true});
  CHECK(state.strong.empty());
}

TEST_CASE("a forced recovery begins a new group and era, once") {
  State state = founded(3);
  create_strong_bucket(state, "b", strong_properties(1));
  const Era first = state.era;
  done(state, ForgetLost{{NodeId(2), NodeId(3)}, true});
  CHECK(has_lost_majority(state, state.strong.at("b").shards[0]));
  CHECK(refused(state, RecoverShards{"b", first, {{0, NodeId(2)}}}).code ==
        ErrorCode::invalid_argument);
  const RecoverShards recover{"b", first, {{0, NodeId(1)}}};
  done(state, recover);
  CHECK(refused(state, recover).code == ErrorCode::stale_epoch);
  const StrongBucket& after = state.strong.at("b");
  CHECK(after.first_era == first);
  CHECK(after.recovered_era == first + 1);
  CHECK(after.shards[0].group == first + 1);
  CHECK(after.shards[0].founders == std::vector{NodeId(1)});
}

}  // namespace ouro::cluster::apply_strong_test
