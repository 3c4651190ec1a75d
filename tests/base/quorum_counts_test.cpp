#include "base/quorum_counts.hpp"

#include "tests/support/catch.hpp"

#include <string_view>

namespace ouro::cluster::quorum_counts_test {

std::string_view unmet(const QuorumSettings& bucket, const ListAvailability& list) {
  return find_shortfall(bucket, list).value_or(QuorumShortfall()).property;
}

TEST_CASE("a shortfall names the first quorum that the nodes which are up cannot meet") {
  const ListAvailability one_down{.replicas = 3, .primaries = 2, .readers = 2, .nodes = 4};
  CHECK(unmet({}, one_down).empty());
  CHECK(unmet({.w = 3}, one_down).empty());
  CHECK(unmet({.w = 3, .sloppy = false}, one_down) == "w");
  CHECK(unmet({.r = quorum_all}, one_down) == "r");
  CHECK(unmet({.r = 3, .w = 3, .pw = 3}, one_down) == "pw");
  CHECK(unmet({}, {3, 1, 1, 3}) == "r");
  CHECK(unmet({.r = 3, .w = 3}, {2, 2, 2, 2}).empty());
}

}  // namespace ouro::cluster::quorum_counts_test
