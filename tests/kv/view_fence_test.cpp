// Which fence a view of the cluster makes.
#include "kv/replica/view_fence.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"

namespace ouro::kv::view_fence_test {
namespace {

TEST_CASE("a node may be written to where it is in a list, and mints once it is registered",
          "[transfer]") {
  cluster::Settings settings;
  settings.cluster = 7;
  settings.arcs = 4;
  settings.defaults.n = 1;
  settings.nodes = {{NodeId(1), "n1", "h1", 1, 2, "z", 1}, {NodeId(2), "n2", "h2", 1, 2, "z", 1}};
  const cluster::FixedMetadata metadata(cluster::first_view(settings));
  ViewFence one(metadata, NodeId(1), false);
  const ViewFence two(metadata, NodeId(2), true);
  for (ring::Arc arc = 0; arc < 4; ++arc) {
    const ArcId id{arc, 1, 4};
    CHECK(one.writable(id) != two.writable(id));
    CHECK(one.changed_at(id) == metadata.view()->changed_at(arc));
    CHECK(one.changed_at(id.half(1)) == metadata.view()->changed_at(arc));
    CHECK(one.writable(id.half(1)));  // of a ring that it does not know it gives nothing up
  }
  CHECK_FALSE(one.may_mint());
  one.open();
  CHECK(one.may_mint());
}

TEST_CASE("a run keeps the counter base with which it began to mint") {
  cluster::Settings settings;
  settings.cluster = 7;
  settings.nodes = {{NodeId(1), "n1", "h1", 1, 2, "z", 1}};
  const cluster::FixedMetadata metadata(cluster::first_view(settings));
  ViewFence cut_off(metadata, NodeId(1), false);
  cut_off.open_unregistered(500);
  CHECK(cut_off.may_mint());
  CHECK_FALSE(cut_off.is_registered());
  cut_off.open();
  CHECK(cut_off.is_registered());
  CHECK(cut_off.counter_base() == 500);

  ViewFence registered(metadata, NodeId(1), true);
  registered.open_unregistered(500);
  CHECK(registered.counter_base() == 0);
}

}  // namespace
}  // namespace ouro::kv::view_fence_test
