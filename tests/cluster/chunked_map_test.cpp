#include "cluster/state/chunked_map.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::chunked_map_test {
namespace {

using Model = std::map<std::string, int>;

bool agrees(const ChunkedMap<int>& map, const Model& model) {
  const auto same = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second == b.second;
  };
  return map.size() == model.size() && std::ranges::equal(map, model, same) &&
         std::equal(model.rbegin(), model.rend(), std::make_reverse_iterator(map.end()), same);
}

TEST_CASE("a chunked map and its earlier copies behave as ordinary maps") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    ChunkedMap<int> map;
    Model model;
    std::vector<std::pair<ChunkedMap<int>, Model>> copies;
    for (int step = 0; step < 6000; ++step) {
      const std::string name = std::to_string(random.below(1000));
      REQUIRE(map.contains(name) == model.contains(name));
      if (model.contains(name)) REQUIRE(map.at(name) == model.at(name));
      if (random.one_in(3))
        REQUIRE(map.erase(name) == (model.erase(name) == 1));
      else
        map[name] = model[name] = step;
      if (random.one_in(200)) copies.emplace_back(map, model);
      if (!random.one_in(1000)) continue;
      const auto unwanted = [&name](const auto& entry) { return entry.first < name; };
      REQUIRE(map.erase_if(unwanted) == std::erase_if(model, unwanted));
    }
    CHECK(agrees(map, model));
    map.erase_if([](const auto&) { return true; });
    CHECK(map.begin() == map.end());
    for (const auto& [copy, expected] : copies) CHECK(agrees(copy, expected));
  }
}

/// Counts how often it is read.
struct Probe {
  static inline std::size_t reads = 0;

  bool operator==(const Probe& other) const {
    ++reads;
    return value == other.value;
  }

  int value = 0;
};

struct Sum {
  void add(const std::pair<std::string, Probe>& entry) {
    ++Probe::reads;
    total += entry.second.value;
  }
  void merge(const Sum& other) { total += other.total; }

  int total = 0;
};

TEST_CASE("differences and summaries of a chunked map read only the chunks that changed") {
  using Map = ChunkedMap<Probe, Sum>;
  SeededRandom random(1);
  Map map;
  int total = 5000;
  for (int i = 0; i < total; ++i) map[std::to_string(i)].value = 1;
  REQUIRE(map.summary().total == total);
  for (int step = 2; step < 500; ++step) {
    const Map before = map;
    std::set<std::string> changed, found;
    while (changed.size() < 3) {
      const std::string name = std::to_string(random.below(10'000));
      if (!changed.insert(name).second) continue;
      if (map.contains(name)) total -= map.at(name).value;
      if (random.one_in(2) || !map.erase(name)) total += map[name].value = step;
      Probe::reads = 0;
      REQUIRE(map.summary().total == total);
      REQUIRE(Probe::reads <= Map::chunk_size_max + 1);
    }
    Probe::reads = 0;
    map.for_each_difference(before, [&found](const std::string& name) { found.insert(name); });
    REQUIRE(found == changed);
    REQUIRE(Probe::reads <= changed.size() * Map::chunk_size_max);
  }
}

}  // namespace
}  // namespace ouro::cluster::chunked_map_test
