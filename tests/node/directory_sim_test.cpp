// Wiped, copied and removed data directories in random simulated clusters.
#include "tests/node/directory_faults.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

namespace ouro::node::directory_sim_test {
namespace {

TEST_CASE("no mistake with a data directory loses a write that had a copy", "[directories]") {
  Seeds seeds(100);
  std::size_t checked = 0;
  for (const std::uint64_t seed : seeds) {
    const DirectoryFaultResult result = run_directory_fault(seed);
    checked += result.checked;
    seeds.report(seed, result.problems, result.steps);
  }
  // The runs would prove nothing if the cluster acknowledged nothing.
  CHECK(checked >= 5 * seeds.count());
}

}  // namespace
}  // namespace ouro::node::directory_sim_test
