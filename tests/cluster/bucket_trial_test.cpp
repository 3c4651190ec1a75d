// Trials of dropping and configuring a bucket.
#include "cluster/planning/bucket_trial.hpp"

#include "cluster/state/families.hpp"
#include "tests/cluster/region_fixture.hpp"

namespace ouro::cluster::bucket_trial_test {
namespace {

using namespace testing;

BucketProperties sharded(unsigned shards) {
  BucketProperties properties;
  properties.conflicts = Conflicts::strong;
  properties.shards = shards;
  return properties;
}

Status replace(BucketTrial& trial, const std::string& name, const BucketProperties& properties) {
  const Status dropped = trial.drop(name);
  return dropped ? trial.configure(name, properties) : dropped;
}

TEST_CASE("a trial meets the limit of layouts") {
  State state = serving_in_two();
  set_regions(state, "b", {{eu, 3}, {us, 3}});
  state.layouts.resize(layouts_max, {{us, 1}});
  BucketTrial trial(state, {});
  CHECK(replace(trial, "b", stored_in({{eu, 3}, {us, 3}})).has_value());
  CHECK(!replace(trial, "b", stored_in({{us, 2}})));
}

TEST_CASE("a trial counts the shards that its earlier steps have freed and taken") {
  State state = serving_in({"eu", "eu", "eu"});
  create_strong(state, "small", sharded(1));
  create_strong(state, "medium", sharded(shards_max / 2));
  // Each node has every shard, and now lacks the room for one more of the largest buckets.
  for (std::size_t i = 1; i < shard_replicas_max / shards_max; ++i)
    create_strong(state, "large" + std::to_string(i), sharded(shards_max));
  BucketTrial trial(state, {});
  CHECK(replace(trial, "large1", sharded(1)).has_value());
  CHECK(replace(trial, "small", sharded(shards_max)).has_value());
  CHECK(!replace(trial, "large1", sharded(shards_max)));
}

TEST_CASE("a strong bucket is dropped only while each shard has a majority") {
  State state = serving_in({"eu", "eu", "eu"});
  create_strong(state, "s", sharded(2));
  SECTION("active") {}
  SECTION("being dropped") { done(state, DropBucket{"s"}); }
  BucketTrial trial(state, {NodeId(1)});
  CHECK(trial.drop("s").has_value());
  CHECK(trial.state().strong.empty());
  CHECK(!BucketTrial(state, {NodeId(1), NodeId(2)}).drop("s"));
}

TEST_CASE("while a write quorum is unreachable, only one bucket can get other quorums") {
  const State state = serving_in({"eu", "eu", "eu", "eu", "eu"});
  BucketProperties properties;
  properties.r = 1;
  properties.w = 3;
  for (const bool quorum_down : {false, true}) {
    BucketTrial trial(state, {NodeId(4), NodeId(quorum_down ? 5 : 4)});
    CHECK(replace(trial, "a", properties).has_value());
    CHECK(replace(trial, "z", properties).has_value() != quorum_down);
  }
}

}  // namespace
}  // namespace ouro::cluster::bucket_trial_test
