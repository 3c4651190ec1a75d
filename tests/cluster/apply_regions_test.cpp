// Regions in the metadata: joins, layouts, moves, losses, and the shards of strong buckets.
#include "cluster/departures.hpp"
#include "cluster/planning/steward_plan.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/quorum_needs.hpp"
#include "tests/cluster/region_fixture.hpp"

#include <initializer_list>
#include <map>
#include <string>
#include <vector>

namespace ouro::cluster::apply_regions_test {
namespace {

using namespace testing;

std::vector<NodeId> nodes(std::initializer_list<std::uint32_t> numbers) {
  std::vector<NodeId> list;
  for (const std::uint32_t number : numbers) list.push_back(NodeId(number));
  return list;
}

void stage_leaves(State& state, std::initializer_list<std::uint32_t> numbers) {
  for (const NodeId node : nodes(numbers)) done(state, StageLeave{node});
}

BucketProperties strong_in(Layout layout, std::optional<RegionId> home = {}) {
  BucketProperties properties = stored_in(std::move(layout));
  properties.conflicts = Conflicts::strong;
  properties.shards = 4;
  properties.home = home;
  return properties;
}

void settle_shards(State& state) {
  const std::vector<ShardPlacement> shards = state.strong.at("s").shards;
  for (unsigned number = 0; number < shards.size(); ++number)
    done(state, ReportShard{"s", number, shards[number].group, shards[number].wanted_at, false});
}

void check_shards(const State& state, const std::map<RegionId, unsigned>& wanted, RegionId leader) {
  for (const ShardPlacement& shard : state.strong.at("s").shards) {
    std::map<RegionId, unsigned> counts;
    for (const NodeId node : shard.wanted) ++counts[region_of(state, node)];
    CHECK(counts == wanted);
    CHECK(region_of(state, shard.wanted.front()) == leader);
  }
}

TEST_CASE("a region exists while it has members, and its id is not reused") {
  State state = founded_at(3, 3, 8);
  const NodeId node = done(state, join_in("us", 9)).node;
  CHECK(region_name(state, region_of(state, NodeId(1))) == "default");
  CHECK(region_of(state, node) == RegionId{1});
  done(state, Unstage{node});
  CHECK(state.regions.empty());
  CHECK(region_of(state, done(state, join_in("us", 10)).node) == RegionId{2});
}

TEST_CASE("a join needs a valid region name, and another region if its weight is 0") {
  State state = founded_at(3, 3, 8);
  refused(state, join_in("u s", 9));
  refused(state, join_in("", 9, 0));
  done(state, join_in("ap", 9, 0));
}

TEST_CASE("a renamed region keeps its buckets") {
  State state = two_regions();
  set_regions(state, "b", {{us, 3}});
  CHECK(refused(state, RenameRegion{"us", "eu"}).code == ErrorCode::exists);
  CHECK(refused(state, RenameRegion{"ap", "asia"}).code == ErrorCode::not_found);
  done(state, RenameRegion{"us", "west"});
  CHECK(layout_text(state, bucket(state, "b").regions) == "west:3");
}

TEST_CASE("buckets share a family if their layouts are equal, including the order") {
  State state = two_regions();
  const unsigned family = set_regions(state, "a", {{eu, 3}, {us, 3}});
  CHECK(set_regions(state, "b", {{eu, 3}, {us, 3}}) == family);
  CHECK(set_regions(state, "c", {{us, 3}, {eu, 3}}) != family);
}

TEST_CASE("a layout names each region once, within the limits, and only regions with owners") {
  State state = two_regions();
  done(state, join_in("ap", 9));
  for (const Layout& layout : {Layout{{eu, 1}, {eu, 1}}, Layout{{eu, 8}}, Layout{{eu, 3}, {us, 0}},
                               Layout{{ap, 1}}, Layout{{RegionId{9}, 1}}})
    CHECK(refused(state, SetBucket{"b", stored_in(layout)}).code == ErrorCode::invalid_argument);
  refused(state, SetDefaults{stored_in({{ap, 1}})});
}

TEST_CASE("only a bucket with scope global has quorums beyond its largest region") {
  State state = two_regions();
  SetBucket set{"b", stored_in({{eu, 3}, {us, 2}})};
  set.properties.w = 4;
  refused(state, set);
  set.properties.scope = Scope::global;
  done(state, set);
}

TEST_CASE("when a layout changes, all its new replicas need a majority of each old region") {
  State state = two_regions();
  set_regions(state, "b", {{eu, 3}, {us, 3}});
  const unsigned family = set_regions(state, "b", {{us, 3}, {eu, 3}}, BucketContent::some);
  const std::vector<NodeId> all = nodes({1, 2, 3, 4, 5, 6});
  CHECK(ArcLists(state).receivers(0, family) == all);
  CHECK(source_quorums(state, family, all) ==
        std::vector<SourceQuorum>{{nodes({1, 2, 3}), 2}, {nodes({4, 5, 6}), 2}, {all, 4}});
}

TEST_CASE("an arc finishes when the unconfirmed owners of no old region can answer a read") {
  State state = two_regions();
  set_regions(state, "b", {{eu, 3}, {us, 3}});
  set_regions(state, "b", {{eu, 3}}, BucketContent::some);
  done(state, StartArcs{state.change->id, {0}});
  cover(state, 0);
  const auto finishes = [&](std::initializer_list<std::uint32_t> confirmed) {
    std::map<NodeId, Epoch> applied;
    for (const NodeId node : nodes(confirmed)) applied[node] = state.epoch;
    return !arcs_to_finish(state, ArcLists(state), applied).empty();
  };
  CHECK_FALSE(finishes({1, 2, 3, 4}));
  CHECK(finishes({1, 2, 4, 5}));
}

TEST_CASE("a region cannot leave while a bucket names it") {
  State state = two_regions();
  set_regions(state, "b", {{eu, 2}, {us, 3}});
  stage_leaves(state, {4, 5, 6});
  CHECK(mentions(plan_change(state, {}).error().message, "ouro bucket set b regions=eu:2"));
  const CommitPlan commit{plan_hash(state, state.table.owners), state.table.owners};
  CHECK(refused(state, commit).code == ErrorCode::denied);
}

TEST_CASE("a node is replaced only within its region") {
  State state = two_regions();
  const NodeId node = done(state, join_in("us", 9)).node;
  refused(state, StageReplace{NodeId(1), node});
  done(state, StageReplace{NodeId(4), node});
}

TEST_CASE("two absent nodes may hold the only copies of a write if they share a region") {
  State state = two_regions();
  set_regions(state, "b", {{eu, 3}, {us, 3}});
  CHECK(may_leave_silently(state, ArcLists(state), nodes({1, 4})));
  CHECK_FALSE(may_leave_silently(state, ArcLists(state), nodes({4, 5})));
  CHECK(mentions(refused(state, ForgetLost{nodes({4, 5})}).message, "in region us"));
  done(state, ForgetLost{nodes({1, 4})});
}

TEST_CASE("a lost region leaves all layouts, and its own buckets are dropped") {
  State state = two_regions();
  SetBucket set{"both", stored_in({{us, 3}, {eu, 2}})};
  set.properties.w = 3;
  done(state, set);
  const unsigned family = bucket(state, "both").family();
  set_regions(state, "only", {{us, 3}});
  CHECK(refused(state, LoseRegion{"us", false}).code == ErrorCode::denied);
  done(state, LoseRegion{"us", true});
  unchanged(state, LoseRegion{"us", true});
  CHECK(state.buckets.at("only").dropped);
  CHECK(refused(state, Abort{state.change->id}).code == ErrorCode::denied);
  carry_through(state);
  CHECK(state.members.size() == 3);
  CHECK(bucket(state, "both").regions == Layout{{eu, 2}});
  CHECK(bucket(state, "both").w == 2);
  CHECK(bucket(state, "both").family() == family);
  refused(state, LoseRegion{"eu", true});
}

TEST_CASE("the loss of a region during a change names the bucket that is moving there") {
  State state = two_regions();
  set_regions(state, "moved", {{eu, 3}});
  set_regions(state, "moved", {{us, 3}}, BucketContent::some);
  CHECK(mentions(refused(state, LoseRegion{"us", true}).message, "moves bucket moved"));
  CHECK_FALSE(mentions(refused(state, LoseRegion{"eu", true}).message, "moves bucket"));
  done(state, StartArcs{state.change->id, {0}});
  cover(state, 0);
  done(state, Abort{state.change->id});
  CHECK(mentions(refused(state, LoseRegion{"us", true}).message, "still only there would be lost"));
}

TEST_CASE("a change that cannot advance is rolled back, even if it removes a lost region") {
  State state = founded_in({"eu", "us"});
  const NodeId added = done(state, join_in("eu", 9)).node;
  done(state, StageReplace{NodeId(1), added});
  const NodeId other = done(state, join_in("ap", 10)).node;
  stage_leaves(state, {2});
  commit_staged(state);
  done(state, ForgetLost{{NodeId(2), added}, true});
  REQUIRE(ArcLists(state).stands_still());
  CHECK(should_roll_back(state));
  done(state, Abort{state.change->id});
  carry_through(state);
  CHECK(state.staged.contains(other));
}

TEST_CASE("shards follow the layout, and are led from their home") {
  State state = founded_in({"eu", "eu", "eu", "us", "us", "us", "ap"});
  const Layout layout{{eu, 2}, {us, 2}, {ap, 1}};
  create_strong(state, "s", strong_in(layout, us));
  check_shards(state, {{eu, 2}, {us, 2}, {ap, 1}}, us);
  done(state, SetBucket{"s", strong_in(layout, ap)});
  check_shards(state, {{eu, 2}, {us, 2}, {ap, 1}}, ap);
  done(state, SetBucket{"s", strong_in({{eu, 3}})});
  check_shards(state, {{eu, 3}}, eu);
}

TEST_CASE("a strong bucket has an odd number of replicas, no scope, and a home in its layout") {
  State state = two_regions();
  BucketProperties scoped = strong_in({{eu, 3}});
  scoped.scope = Scope::each;
  for (const BucketProperties& properties :
       {strong_in({{eu, 2}, {us, 2}}), strong_in({{eu, 3}}, us), scoped})
    refused(state, CreateStrong{"s", CreateStep::suspend, 0, properties});
}

TEST_CASE("a strong bucket keeps the even n that a lost region left it with") {
  State state = founded_in({"eu", "eu", "us", "us", "ap"});
  create_strong(state, "s", strong_in({{eu, 2}, {us, 2}, {ap, 1}}));
  const TopologyPlan loss = required(plan_region_loss(state, "ap", {}));
  REQUIRE(!loss.warnings.empty());
  CHECK(mentions(loss.warnings.back(), "ouro bucket set s regions=eu:3,us:2"));
  done(state, LoseRegion{"ap", true});
  settle_shards(state);
  carry_through(state);
  BucketProperties properties = strong_in({{eu, 2}, {us, 2}});
  properties.ttl_seconds = 60;
  done(state, SetBucket{"s", properties});
  refused(state, SetBucket{"s", strong_in({{eu, 1}, {us, 1}})});
}

TEST_CASE("a region is not lost with a strong bucket whose shards have not arrived there") {
  State state = two_regions();
  create_strong(state, "s", strong_in({{eu, 3}}));
  done(state, SetBucket{"s", strong_in({{us, 3}}, us)});
  CHECK(mentions(refused(state, LoseRegion{"us", true}).message, "regions=eu:3 home="));
  bool kept = false;
  SECTION("it is moved back") {
    done(state, SetBucket{"s", strong_in({{eu, 3}})});
    settle_shards(state);
    kept = true;
  }
  SECTION("it is dropped") { done(state, DropBucket{"s"}); }
  SECTION("its shards arrive") { settle_shards(state); }
  done(state, LoseRegion{"us", true});
  carry_through(state);
  CHECK(state.strong.contains("s") == kept);
}

TEST_CASE("the plan of a loss names a strong bucket whose shards have not left the region") {
  State state = two_regions();
  create_strong(state, "s", strong_in({{us, 3}}));
  done(state, SetBucket{"s", strong_in({{eu, 3}})});
  const TopologyPlan loss = required(plan_region_loss(state, "us", {}));
  REQUIRE(!loss.warnings.empty());
  CHECK(mentions(loss.warnings.back(), "s loses the majority in 4"));
}

TEST_CASE("the children of a doubling follow the bucket's regions and home") {
  Founding newer = founding_in({"eu", "eu", "eu", "us", "us", "us"}, 8);
  newer.feature_level = 5;
  for (Founder& founder : newer.founders) founder.member.features.max = 5;
  State state = required(found(newer));
  create_strong(state, "s", strong_in({{eu, 1}, {us, 2}}, us));
  done(state, GrowShards{"s", state.era, 4});
  CHECK(state.strong.at("s").count() == 8);
  check_shards(state, {{eu, 1}, {us, 2}}, us);
}

TEST_CASE("the plan of a strong bucket counts the shard replicas that cross the link") {
  State state = two_regions();
  create_strong(state, "s", strong_in({{eu, 3}}));
  const PlannedRegions moved =
      required(plan_bucket_change(state, "s", strong_in({{us, 3}}), {})).regions;
  CHECK(moved.crossings.empty());
  CHECK(moved.shards.size() == 12);
  CHECK(std::ranges::count(moved.shards, us, &ShardCrossing::to) == 12);
  CHECK(required(plan_bucket_change(state, "s", strong_in({{eu, 1}}), {})).regions.shards.empty());
}

TEST_CASE("replacing a node sends its shards across the link if their leaders are elsewhere") {
  State state = founded_in({"eu", "eu", "us"});
  BucketProperties properties = strong_in({{eu, 2}, {us, 1}});
  properties.home = eu;
  create_strong(state, "s", properties);
  done(state, StageReplace{NodeId(3), done(state, join_in("us", 9)).node});
  const PlannedRegions plan = required(plan_change(state, {})).regions;
  REQUIRE(plan.shards.size() == 4);
  for (const ShardCrossing& copy : plan.shards) {
    CHECK(copy.from == eu);
    CHECK(copy.to == us);
  }
}

TEST_CASE("the arcs of a layout that only strong buckets use do not cross the link") {
  State state = founded_in({"eu", "eu", "us"});
  create_strong(state, "s", strong_in({{eu, 2}, {us, 1}}));
  done(state, StageReplace{NodeId(3), done(state, join_in("us", 9)).node});
  PlanKnowledge knowledge;
  knowledge.silent = {NodeId(3)};
  CHECK(required(plan_change(state, knowledge)).regions.crossings.empty());
}

TEST_CASE("a strong bucket loses data only with the majority of a shard") {
  State state = founded_in({"eu", "eu", "eu", "us", "us", "ap"});
  create_strong(state, "s", strong_in({{eu, 2}, {us, 2}, {ap, 1}}));
  CHECK(may_leave_silently(state, ArcLists(state), nodes({4})));
  CHECK(mentions(refused(state, ForgetLost{nodes({4, 5, 6}), false}).message, "strong bucket s"));
  done(state, ForgetLost{nodes({6}), false});
}

TEST_CASE("a change waits for the owners of a layout only once an ordinary bucket has it") {
  State state = founded_in({"eu", "eu", "eu", "us", "us", "ap"});
  const Layout layout{{eu, 2}, {us, 2}, {ap, 1}};
  create_strong(state, "s", strong_in(layout));
  const unsigned family = bucket(state, "s").family();
  done(state, join_in("us", 9));
  commit_staged(state);
  std::vector<ring::Arc> arcs = in_phase(state, ArcPhase::before);
  std::erase_if(arcs, [&](ring::Arc arc) { return !ArcLists(state).changes(arc, family); });
  REQUIRE(arcs.size() >= 2);
  const Epoch session = done(state, StartArcs{state.change->id, arcs}).epoch;
  cover(state, arcs[0]);
  std::map<NodeId, Epoch> without_ap;
  for (const NodeId node : nodes({1, 2, 3, 4, 5})) without_ap[node] = state.epoch + 10;
  const std::vector<NodeId> owners = ArcLists(state).lists(arcs[1], family).old_list;
  CHECK(source_quorums(state, family, owners).empty());
  CHECK(ArcLists(state).witnesses(arcs[1], family).empty());
  CHECK(arcs_to_finish(state, ArcLists(state), without_ap).size() == 1);

  REQUIRE(set_regions(state, "plain", layout) == family);
  CHECK(state.change->arcs[arcs[1]].session > session);
  CHECK(source_quorums(state, family, owners).size() == 4);
  CHECK_FALSE(ArcLists(state).witnesses(arcs[1], family).empty());
  // A move within one region needs no confirmation from another.
  CHECK(arcs_to_finish(state, ArcLists(state), without_ap).size() == 1);
  refused(state, ForgetLost{nodes({6}), false});
}

}  // namespace
}  // namespace ouro::cluster::apply_regions_test
