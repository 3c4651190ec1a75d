// Wiped, copied and removed data directories in random simulated clusters.
//
// OURO_SIM_SEED=N runs that seed alone and prints its steps; OURO_SIM_COUNT=M runs M seeds.
#include "tests/node/directory_faults.hpp"
#include "tests/support/catch.hpp"

#include <cstdlib>
#include <iostream>

namespace ouro::node::directory_sim_test {
namespace {

TEST_CASE("no mistake with a data directory loses a write that had a copy", "[directories]") {
  const char* const seed_text = std::getenv("OURO_SIM_SEED");
  const char* const count_text = std::getenv("OURO_SIM_COUNT");
  const std::uint64_t first = seed_text != nullptr ? std::strtoull(seed_text, nullptr, 10) : 1;
  std::uint64_t count = seed_text != nullptr ? 1 : 60;
  if (count_text != nullptr) count = std::strtoull(count_text, nullptr, 10);
  std::size_t checked = 0;
  std::size_t failed = 0;
  for (std::uint64_t seed = first; seed < first + count && failed < 5; ++seed) {
    const DirectoryFaultResult result = run_directory_fault(seed);
    checked += result.checked;
    if (count == 1)
      for (const std::string& step : result.steps) std::cout << step << "\n";
    if (result.problems.empty()) continue;
    ++failed;
    INFO("replay with OURO_SIM_SEED=" << seed << ": " << result.problems.front());
    CHECK(result.problems.empty());
  }
  // The runs would prove nothing if the cluster acknowledged nothing.
  CHECK(checked >= 5 * count);
}

}  // namespace
}  // namespace ouro::node::directory_sim_test
