// Which stored arcs count as waiting to be handed over.
#include "kv/repair/owned_arcs.hpp"

#include "tests/kv/transfer_fixture.hpp"
#include "tests/support/catch.hpp"

#include <vector>

namespace ouro::kv::owned_arcs_test {
namespace {

TEST_CASE("an arc that was handed over is not left while its change runs", "[repair]") {
  Transfer t;
  t.a().put(0, "v");
  CHECK(OwnedArcs(t.a().home().state(), source_a).left(t.view()).empty());

  const OwnedArcs outsider(t.a().home().state(), NodeId(9));
  cluster::ViewParts parts = t.view().parts();
  parts.target = parts.ring;
  parts.phases.resize(arc1.arc_count());
  parts.changed_at.assign(arc1.arc_count(), 1);
  const std::vector<ArcId> stored{arc1};
  CHECK(outsider.left(cluster::View(parts)) == stored);
  t.a().home().streams().note_handed_over(arc1, 1);
  CHECK(outsider.left(cluster::View(parts)).empty());

  SECTION("the arc changes again") { parts.changed_at[arc1.arc] = 2; }
  SECTION("the change ends") {
    parts.target.reset();
    parts.phases.clear();
  }
  CHECK(outsider.left(cluster::View(parts)) == stored);
}

}  // namespace
}  // namespace ouro::kv::owned_arcs_test
