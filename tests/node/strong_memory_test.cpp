// How the databases of eventual and of strong buckets divide a node's memory.
#include "node/strong/strong_database.hpp"
#include "tests/support/catch.hpp"

namespace ouro::node::strong_memory_test {
namespace {

/// Of 4,096. All amounts are in MiB.
std::size_t strong_share(std::uint64_t data, std::uint64_t strong, std::size_t data_needs) {
  const DatabaseUse use{data << 20, strong << 20, data_needs << 20};
  return plan_strong_memory(std::size_t{4096} << 20, use).engine >> 20;
}

TEST_CASE("the strong database's memory follows its share of the data") {
  CHECK(strong_share(50'000, 50'000, 64) == 1792);
  CHECK(strong_share(0, 50'000, 64) == 3072);
}

TEST_CASE("each database keeps its floor of memory") {
  CHECK(strong_share(0, 0, 64) == 1024);
  CHECK(strong_share(1'000'000, 1, 64) == 1024);
  CHECK(strong_share(1, 1'000'000, 1500) == 1792);
  CHECK(strong_share(1, 1'000'000, 9000) == 1024);
}

}  // namespace
}  // namespace ouro::node::strong_memory_test
