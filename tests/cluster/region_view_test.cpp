// Founding a cluster with regions, its views, and its bytes.
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "cluster/state/command_codec.hpp"
#include "cluster/state/quorum.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/region_fixture.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <vector>

namespace ouro::cluster::region_view_test {
namespace {

using namespace testing;
using Regions = std::vector<RegionId>;

Regions regions_of(const View& view, std::span<const NodeId> list) {
  Regions regions;
  for (const NodeId node : list) regions.push_back(view.region_of(node));
  return regions;
}

/// Has a change of a layout running, a staged join, and a node of weight 0.
State busy_regions() {
  State state = two_regions();
  set_regions(state, "b", {{us, 2}});
  done(state, join_in("ap", 9, 0));
  commit_staged(state);
  set_regions(state, "b", {{eu, 3}, {us, 1}}, BucketContent::some);
  done(state, join_in("us", 10));
  REQUIRE(state.change.has_value());
  return state;
}

TEST_CASE("each region of the founders owns every arc") {
  const State state = founded_in({"eu", "us", "eu", "us", "us"}, 4);
  CHECK(problems(state).empty());
  CHECK(region_name(state, state.table.first) == "eu");
  const View view = view_of(state);
  CHECK(view.regions() == Regions{eu, us});
  CHECK(regions_of(view, view.ring(eu)->owners()) == Regions(4, eu));
  CHECK(regions_of(view, view.ring(us)->owners()) == Regions(4, us));
}

TEST_CASE("a founder of weight 0 owns nothing, and does not make its region the first") {
  Founding made = founding_in({"ap", "eu", "us"});
  made.founders[0].seat.weight = 0;
  const State state = required(found(made));
  CHECK(problems(state).empty());
  const View view = view_of(state);
  CHECK(view.region_name(view.first_region()) == "eu");
  CHECK(view.ring(view.region_of(NodeId(1))) == nullptr);
  CHECK_FALSE(view.is_in_ring(*view.node(NodeId(1))));
  // Below feature level 5 it cannot be told from a node that was drained while it was down.
  CHECK(view.may_hold(*view.node(NodeId(1))));
}

TEST_CASE("founders need valid region names, feature level 3, and a node with data") {
  CHECK(found(founding_in({"eu", "u:s"})).has_error());
  Founding made = founding_in({"eu", "us"});
  made.feature_level = 2;
  CHECK(mentions(found(made).error().message, "feature level 3"));
  made.feature_level = 3;
  for (Founder& founder : made.founders) founder.seat.weight = 0;
  CHECK(mentions(found(made).error().message, "weight 0"));
}

TEST_CASE("founders that all name the region default make a cluster without regions") {
  CHECK(encode_state(founded_in({"default", ""})) == encode_state(founded_at(3, 2, 8)));
}

TEST_CASE("a preference list follows the order of the layout, and scopes count in its parts") {
  State state = founded_in({"eu", "eu", "eu", "us", "us", "us", "ap"});
  const unsigned family = set_regions(state, "b", {{us, 2}, {eu, 3}});
  const View view = view_of(state);
  const std::span<const NodeId> list = view.replicas(5, family).reads;
  CHECK(view.n(family) == 5);
  CHECK(regions_of(view, list) == Regions{us, us, eu, eu, eu});
  const auto counted = [&](Scope scope, RegionId origin) {
    std::vector<Regions> all;
    const Quorums quorums =
        resolve_quorums(view, placement_of(view, "b", 5), {Access::write, {}, {}, scope, origin});
    for (const QuorumList& part : quorums.lists) all.push_back(regions_of(view, part.replicas));
    return all;
  };
  CHECK(counted(Scope::local, eu) == std::vector<Regions>{Regions(3, eu)});
  CHECK(counted(Scope::local, ap) == std::vector<Regions>{Regions(2, us)});
  CHECK(counted(Scope::each, ap) == std::vector<Regions>{Regions(2, us), Regions(3, eu)});
  CHECK(counted(Scope::global, eu) == std::vector<Regions>{regions_of(view, list)});
  CHECK(regions_of(view, view.fallbacks(5, family, us)) == Regions{us});
  CHECK(view.fallbacks(5, family, ap).empty());
}

TEST_CASE("while a region is added to a layout, only its own local writes need both regions") {
  State state = two_regions();
  const unsigned family = set_regions(state, "b", {{eu, 3}, {us, 3}}, BucketContent::some);
  done(state, StartArcs{state.change->id, {0}});
  const View view = view_of(state);
  CHECK(view.serving(view.replicas(0, family), eu).joint.empty());
  const Replicas from_us = view.serving(view.replicas(0, family), us);
  CHECK(regions_of(view, from_us.reads) == Regions(3, eu));
  CHECK(regions_of(view, from_us.writes) == Regions(3, eu));
  CHECK(regions_of(view, from_us.joint) == Regions(3, us));
}

TEST_CASE("each region stores its own internal buckets") {
  const View view = view_of(two_regions());
  CHECK(view.internal_bucket(".ouro-cursors", eu) == ".ouro-cursors");
  for (const RegionId region : {eu, us}) {
    const unsigned family = view.bucket(view.internal_bucket(".ouro-cursors", region)).family();
    CHECK(regions_of(view, view.replicas(0, family).reads) == Regions(3, region));
  }
  CHECK(view.bucket("cursors.1") == view.defaults());
}

TEST_CASE("a view does not reuse the lists of a region whose owners have changed") {
  State state = two_regions();
  const unsigned family = set_regions(state, "b", {{eu, 3}, {us, 3}});
  const View before = view_of(state);
  done(state, StageLeave{NodeId(6)});
  commit_staged(state);
  carry_through(state);
  const View after = view_of(state, &before);
  CHECK(regions_of(after, after.replicas(0, family).reads) == Regions{eu, eu, eu, us, us});
}

TEST_CASE("commands with regions are read as they were written") {
  BucketProperties properties = stored_in({{us, 2}, {eu, 1}});
  properties.scope = Scope::each;
  properties.home = eu;
  const auto reread = [](CommandBody body) {
    return required(decode_command(encode_command(command(std::move(body))))).body;
  };
  CHECK(std::get<SetBucket>(reread(SetBucket{"b", properties})).properties == properties);
  CHECK(std::get<Join>(reread(join_in("us", 9))).region == "us");
  const OtherOwners others{{ap, {NodeId(7), NodeId(8)}}};
  CHECK(std::get<CommitPlan>(reread(CommitPlan{1, {NodeId(1)}, others})).other_targets == others);
}

TEST_CASE("a state with regions is read as it was written") {
  const State state = busy_regions();
  const State read = required(decode_state(encode_state(state)));
  CHECK(read.regions == state.regions);
  CHECK(read.next_region == state.next_region);
  CHECK(read.layouts == state.layouts);
  CHECK(read.table.seats == state.table.seats);
  CHECK(read.table.other_owners == state.table.other_owners);
  CHECK(read.change->target.other_owners == state.change->target.other_owners);
  CHECK(read.change->bucket == state.change->bucket);
}

TEST_CASE("an altered snapshot with regions is rejected, or gives every bucket replicas") {
  State state = busy_regions();
  state.audit.clear();
  const std::string bytes = encode_state(state);
  for (std::size_t at = 1; at + 8 < bytes.size(); ++at) {
    for (const int flip : {1, 2}) {
      CAPTURE(at, flip);
      std::string body = bytes.substr(0, bytes.size() - 8);
      body[at] = static_cast<char>(body[at] ^ flip);
      put_fixed(body, hash64(body, 0x6f75726f6d657461));
      const Result<State> read = decode_state(body);
      if (!read) continue;
      const View view = view_of(*read);
      for (const unsigned family : view.families())
        CHECK_FALSE(view.replicas(0, family).reads.empty());
    }
  }
}

}  // namespace
}  // namespace ouro::cluster::region_view_test
