// Concurrent reads whose fetches share messages.
#include "sim/run.hpp"
#include "tests/scenarios/stage.hpp"

#include <memory>

namespace ouro::node::bundled_reads_test {
namespace {

using namespace std::chrono_literals;

/// Reads key i % values.size() for each i below `count`, all at once, and returns how many reads
/// found that key's value.
std::size_t read_at_once(Stage& s, NodeId at, const std::vector<std::string>& values,
                         std::size_t count) {
  using Read = std::optional<kv::Outcome<kv::Found>>;
  std::vector<std::shared_ptr<const std::optional<Read>>> reads;
  reads.reserve(count);
  for (std::size_t i = 0; i < count; ++i)
    reads.push_back(sim::start(s.world.scheduler(), sim::outside,
                               s.world.get(at, {"b", std::to_string(i % values.size())}, {}, 5s)));
  s.pass(6s);
  std::size_t right = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const Read read = reads[i]->value_or(std::nullopt);
    if (!read || !*read || (*read)->values.size() != 1) continue;
    if ((*read)->values[0].value.view() == values[i % values.size()]) ++right;
  }
  return right;
}

std::vector<std::string> write_values(Stage& s, std::size_t count, std::size_t size) {
  std::vector<std::string> values;
  values.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    values.push_back(s.word().append(size, 'v'));
    REQUIRE(s.put(s.any(), std::to_string(i), values.back()));
  }
  return values;
}

TEST_CASE("concurrent reads need fewer calls than there are reads") {
  Stage s(2, {.nodes = 2, .n = 2});  // an even seed: one loop
  const std::vector<std::string> values = write_values(s, 10, 10);
  const std::size_t count = s.world.network().options().calls_max * 3 / 2;
  CHECK(read_at_once(s, s.any(), values, count) == count);
}

TEST_CASE("values that do not fit into a bundle are fetched singly") {
  Stage s(2, {.nodes = 2, .n = 1});
  const std::vector<std::string> values = write_values(s, 20, 100 << 10);
  CHECK(read_at_once(s, s.any(), values, 40) == 40);
}

TEST_CASE("bundled reads find values on disk, and with a replica down") {
  Stage s(2, {.nodes = 5});
  const std::vector<std::string> values = write_values(s, 30, 1000);
  for (const NodeId node : s.nodes()) s.flush(node);
  s.heal();
  CHECK(read_at_once(s, s.nodes()[0], values, 60) == 60);
  s.world.kill(s.nodes()[1]);
  CHECK(read_at_once(s, s.nodes()[0], values, 60) == 60);
}

}  // namespace
}  // namespace ouro::node::bundled_reads_test
