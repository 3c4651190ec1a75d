// From which nodes a node gets arcs and metadata in a cluster with regions.
#include "base/feature.hpp"
#include "cluster/departures.hpp"
#include "cluster/metadata_fetcher.hpp"
#include "cluster/state/state_view.hpp"
#include "kv/transfer/old_owners.hpp"
#include "kv/transfer/regional_source.hpp"
#include "tests/cluster/state_fixture.hpp"
#include "tests/support/catch.hpp"

#include <map>
#include <set>
#include <vector>

namespace ouro::kv::region_sources_test {
namespace {

using cluster::State;
using cluster::testing::done;
using Nodes = std::vector<NodeId>;

constexpr NodeId e1{1}, e2{2}, e3{3}, u1{4}, u2{5}, u3{6}, u4{7};

/// Three nodes in eu and `in_us` in us.
State two_regions(std::uint32_t in_us) {
  cluster::Founding founding = cluster::testing::founding(3 + in_us);
  founding.feature_level = feature_level_base;
  for (cluster::Founder& founder : founding.founders) {
    founder.member.features.max = feature_level_max;
    founder.region = founder.id <= e3 ? "eu" : "us";
  }
  Result<State> state = found(founding);
  REQUIRE(state.has_value());
  return *std::move(state);
}

/// Gives bucket `b` three replicas in each region, and returns its family.
unsigned spread(State& state, cluster::BucketContent content) {
  cluster::SetBucket set{"b", state.defaults, content};
  set.properties.regions = {{region_of(state, e1), 3}, {region_of(state, u1), 3}};
  set.properties.n = 6;
  done(state, std::move(set));
  return bucket(state, "b").family();
}

cluster::LivenessView with_dead(const Nodes& nodes) {
  cluster::LivenessView view;
  for (const NodeId node : nodes) {
    view.members.emplace_back().id = node;
    view.members.back().state = cluster::swim::State::dead;
  }
  return view;
}

TEST_CASE("a replacement asks its own region first and needs a majority of each") {
  State state = two_regions(4);
  const unsigned family = spread(state, cluster::BucketContent::nothing);
  OldOwners owners(state, with_dead({e2}), {family, {e1, e2, e3, u1, u2, u3}, u4});
  CHECK(owners.present() == Nodes{u1, u2, u3, e1, e3});
  for (const NodeId node : {u1, u2, u3, e1}) owners.told(node);
  owners.failed(e3, {ErrorCode::io, "disk error"});
  const Status waits = owners.enough();
  REQUIRE_FALSE(waits);
  CHECK(waits.error().message ==
        "waiting for 1 of n2 (it is marked down), n3 (disk error): acknowledged writes may exist "
        "on only 2 of 3 replicas in region eu. To continue, restart them, or declare them lost "
        "(ouro cluster lost n2 n3)");
  CHECK_FALSE(owners.lacks_only_unreachable_regions());
  owners.told(e3);
  CHECK(owners.enough());
}

TEST_CASE("a replacement can do without an unreachable region, unless its own majority is lost") {
  State state = two_regions(4);
  const unsigned family = spread(state, cluster::BucketContent::nothing);
  const auto fetch = [&](const Nodes& sources) {
    Nodes dead;
    for (const auto& [node, member] : state.members)
      if (region_of(state, node) == region_of(state, e1)) dead.push_back(node);
    OldOwners owners(state, with_dead(dead), {family, {e1, e2, e3, u1, u2, u3}, u4});
    for (const NodeId node : sources) owners.told(node);
    return owners;
  };
  CHECK(fetch({u1, u2}).enough().error().message.ends_with("restore the link to region eu"));
  CHECK(fetch({u1, u2}).lacks_only_unreachable_regions());
  CHECK_FALSE(fetch({u1}).lacks_only_unreachable_regions());
  state.members.at(u2).lost = state.members.at(u3).lost = true;
  CHECK_FALSE(fetch({u1}).lacks_only_unreachable_regions());
}

TEST_CASE("a replacement can do without a sick region, except its own") {
  State state = two_regions(4);
  const unsigned family = spread(state, cluster::BucketContent::nothing);
  cluster::LivenessView view;
  for (const auto& [node, member] : state.members) {
    view.members.emplace_back().id = node;
    view.members.back().state = cluster::swim::State::alive;
    view.members.back().health = cluster::swim::health_disk_hangs;
  }
  OldOwners owners(state, view, {family, {e1, e2, e3, u1, u2, u3}, u4});
  owners.told(u1);
  CHECK_FALSE(owners.lacks_only_unreachable_regions());
  owners.told(u2);
  CHECK(owners.lacks_only_unreachable_regions());
}

TEST_CASE("after a region is lost a receiver needs all that may have a global write") {
  State state = two_regions(3);
  const unsigned family = spread(state, cluster::BucketContent::nothing);
  for (const NodeId node : {u1, u2, u3}) state.members.at(node).lost = true;
  OldOwners owners(state, with_dead({}), {family, {e1, e2, e3, u1, u2, u3}, e1});
  CHECK(owners.present() == Nodes{e2, e3});
  owners.told(e2);
  CHECK_FALSE(owners.enough());
  owners.told(e3);
  CHECK(owners.enough());
}

/// Bucket `b` is being added to us.
struct Adding {
  State state = two_regions(3);
  unsigned family = spread(state, cluster::BucketContent::some);

  [[nodiscard]] std::optional<RegionalSource> source(NodeId self, ring::Arc arc,
                                                     const Nodes& dead = {}) const {
    return regional_source(state, cluster::ArcLists(state), with_dead(dead), self,
                           {arc, family, state.arc_count()});
  }
  [[nodiscard]] Nodes streaming(ring::Arc arc, const Nodes& dead = {}) const {
    Nodes nodes;
    for (const NodeId node : {u1, u2, u3})
      if (std::ranges::count(dead, node) == 0 && !source(node, arc, dead)) nodes.push_back(node);
    return nodes;
  }
};

TEST_CASE("one receiver of a new region streams each arc across the link") {
  const Adding adding;
  std::set<NodeId> all;
  for (ring::Arc arc = 0; arc < adding.state.arc_count(); ++arc) {
    const Nodes first = adding.streaming(arc);
    REQUIRE(first.size() == 1);
    all.insert(first.front());
    CHECK(adding.streaming(arc, first).size() == 1);
    CHECK_FALSE(adding.source(e1, arc));
  }
  CHECK(all.size() == 3);
}

TEST_CASE("the other receivers wait for that one and then stream from it") {
  Adding adding;
  done(adding.state, cluster::StartArcs{adding.state.change->id, {0}});
  const NodeId first = adding.streaming(0).at(0);
  const NodeId other = first == u1 ? u2 : u1;
  CHECK(adding.source(other, 0) == RegionalSource{first, false});
  const cluster::Change& change = *adding.state.change;
  done(adding.state, cluster::Covered{change.id, change.arcs[0].session, 0, first, 1});
  CHECK(adding.source(other, 0) == RegionalSource{first, true});
}

TEST_CASE("silent leavers are counted in their own region") {
  State state = two_regions(4);
  spread(state, cluster::BucketContent::nothing);
  const cluster::ArcLists lists(state);
  CHECK(may_leave_silently(state, lists, {u1}));
  CHECK(may_leave_silently(state, lists, {u1, e1}));
  CHECK_FALSE(may_leave_silently(state, lists, {u1, u2}));
}

TEST_CASE("metadata is fetched from the own region if a member of it is ahead") {
  const cluster::View view = view_of(two_regions(3));
  const Epoch newer = view.epoch() + 1;
  const auto sources = [&](const std::set<NodeId>& ahead, Epoch awaited, NodeId cut_off = {}) {
    cluster::LivenessView liveness;
    for (const NodeId node : {e1, e2, e3, u2, u3}) {
      liveness.members.emplace_back().id = node;
      liveness.members.back().epoch = ahead.contains(node) ? newer : view.epoch();
    }
    return metadata_sources(view, liveness, u1, awaited,
                            [cut_off](NodeId node) { return node != cut_off; });
  };
  CHECK(sources({}, 0).empty());
  CHECK(sources({}, view.epoch()).empty());
  CHECK(sources({e1, u3}, newer) == Nodes{u3});
  CHECK(sources({e1}, 0) == Nodes{e1});
  CHECK(sources({e1}, 0, e1).empty());
  CHECK(sources({e1}, newer, e1) == Nodes{u2, u3});
}

}  // namespace
}  // namespace ouro::kv::region_sources_test
