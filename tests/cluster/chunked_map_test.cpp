#include "cluster/state/chunked_map.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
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

}  // namespace
}  // namespace ouro::cluster::chunked_map_test
