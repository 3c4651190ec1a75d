#include "cluster/state/view.hpp"

#include "cluster/state/families.hpp"

#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"

namespace ouro::cluster::view_test {
namespace {

Settings three_nodes() {
  Settings settings;
  settings.cluster = 1;
  for (std::uint32_t i = 1; i <= 3; ++i)
    settings.nodes.push_back({NodeId(i), "n" + std::to_string(i), "127.0.0.1", 1, 2, "", 1});
  return settings;
}

TEST_CASE("a view finds its nodes by id and by name") {
  const View view = first_view(three_nodes());
  CHECK(view.node(NodeId(2))->name == "n2");
  CHECK(view.node_named("n3")->id == NodeId(3));
  CHECK(view.node(NodeId(9)) == nullptr);
  CHECK(view.node_named("n9") == nullptr);
  CHECK(view.epoch() == 1);
}

std::vector<NodeId> list(std::span<const NodeId> nodes) { return {nodes.begin(), nodes.end()}; }

TEST_CASE("replicas are the ring's preference list, for every n that a bucket has") {
  const View view = first_view(three_nodes());
  for (ring::Arc arc = 0; arc < 256; ++arc) {
    const Replicas replicas = view.replicas(arc, 3);
    CHECK(list(replicas.reads) == view.ring().preference_list(arc, 3));
    CHECK(list(replicas.writes) == list(replicas.reads));
    CHECK(replicas.joint.empty());
  }
  CHECK(view.replicas(0, 2).writes.empty());
}

/// Nodes 1 and 2 own two arcs each; node 3 takes arc 1 over. n is 2.
View moving(ArcPhase phase) {
  std::vector<ring::Member> members{{NodeId(1), "", 1}, {NodeId(2), "", 1}, {NodeId(3), "", 1}};
  std::vector<NodeId> owners{NodeId(1), NodeId(2), NodeId(1), NodeId(2)};
  std::vector<NodeId> target{NodeId(1), NodeId(3), NodeId(1), NodeId(2)};
  ViewParts parts{1, 0, ring::Ring(7, owners, members), {}, {}};
  parts.defaults.n = 2;
  parts.target.emplace(7, target, members);
  parts.phases.assign(4, phase);
  parts.changed_at = {0, 5, 0, 0};
  return View(std::move(parts));
}

TEST_CASE("while an arc moves, reads ask one list and writes need both") {
  const std::vector<NodeId> before{NodeId(1), NodeId(2)}, after{NodeId(1), NodeId(3)};
  struct Case {
    ArcPhase phase;
    std::vector<NodeId> reads, joint;
  };
  for (const Case& expected :
       {Case{ArcPhase::before, before, {}}, Case{ArcPhase::write_both, before, after},
        Case{ArcPhase::read_new, after, before}, Case{ArcPhase::after, after, {}}}) {
    const View view = moving(expected.phase);
    CAPTURE(static_cast<int>(expected.phase));
    const Replicas replicas = view.replicas(0, 2);
    CHECK(list(replicas.reads) == expected.reads);
    CHECK(list(replicas.writes) == expected.reads);
    CHECK(list(replicas.joint) == expected.joint);
    CHECK(replicas.contains(NodeId(3)) == (expected.phase != ArcPhase::before));
    CHECK(replicas.contains(NodeId(2)) == (expected.phase != ArcPhase::after));
  }
}

TEST_CASE("an arc whose list stays the same is never joint") {
  const View view = moving(ArcPhase::write_both);
  CHECK(list(view.replicas(3, 2).writes) == std::vector<NodeId>{NodeId(2), NodeId(1)});
  CHECK(view.replicas(3, 2).joint.empty());
}

/// The bucket "b" goes from two replicas to one, which it reads by other quorums.
View changing_bucket(ArcPhase phase) {
  std::vector<ring::Member> members{{NodeId(1), "", 1}, {NodeId(2), "", 1}, {NodeId(3), "", 1}};
  std::vector<NodeId> owners{NodeId(1), NodeId(2), NodeId(3), NodeId(1)};
  ViewParts parts{1, 0, ring::Ring(7, owners, members), {}, {}};
  parts.defaults.n = 2;
  BucketProperties own = parts.defaults;
  own.own_family = own_family(1, 2);
  parts.buckets["b"] = own;
  own.n = 1;
  own.w = 1;
  parts.bucket_change = BucketChange{"b", own};
  parts.target.emplace(7, owners, members);
  parts.phases.assign(4, phase);
  return View(std::move(parts));
}

TEST_CASE("a bucket that changes its n has other replicas than the others, arc by arc") {
  const std::vector<NodeId> two{NodeId(1), NodeId(2)}, one{NodeId(1)};
  const unsigned own = own_family(1, 2);
  for (const ArcPhase phase :
       {ArcPhase::before, ArcPhase::write_both, ArcPhase::read_new, ArcPhase::after}) {
    CAPTURE(static_cast<int>(phase));
    const View view = changing_bucket(phase);
    const bool moved = phase == ArcPhase::read_new || phase == ArcPhase::after;
    const bool both = phase == ArcPhase::read_new || phase == ArcPhase::write_both;
    CHECK(list(view.replicas(0, own).reads) == (moved ? one : two));
    CHECK(list(view.replicas(0, own).joint) ==
          (both ? (moved ? two : one) : std::vector<NodeId>{}));
    CHECK(list(view.replicas(0, 2).reads) == two);
    CHECK(view.replicas(0, 2).joint.empty());
    CHECK(view.fallbacks(0, own, {}).size() == (moved ? 2 : 1));
    CHECK(view.terms("b", 0).now.w == (moved ? 1 : 0));
    CHECK(view.terms("b", 0).joint.w == (moved ? 0 : 1));
    CHECK(&view.terms("c", 0).now == &view.terms("c", 0).joint);
    CHECK(view.families() == std::vector<unsigned>{2, own});
  }
}

TEST_CASE("a view tells when an arc changed last") {
  CHECK(moving(ArcPhase::write_both).changed_at(1) == 5);
  CHECK(first_view(three_nodes()).changed_at(1) == 1);
}

}  // namespace
}  // namespace ouro::cluster::view_test
