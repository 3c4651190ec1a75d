#include "kv/feed/prefix_index.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <set>
#include <string>

namespace ouro::kv::prefix_index_test {
namespace {

std::string random_text(Random& random) {
  std::string text(random.below(6), 'a');
  for (char& byte : text) byte = "ab\xff"[random.below(3)];
  return text;
}

}  // namespace

TEST_CASE("exactly the entries whose keys are prefixes of a text are visited, each once") {
  SeededRandom random(1);
  for (int round = 0; round < 500; ++round) {
    PrefixIndex<int> index;
    for (int i = 0; i < round % 40; ++i) index.emplace(random_text(random), i);
    const std::string text = random_text(random);
    std::multiset<int> expected, visited;
    for (const auto& [prefix, value] : index)
      if (text.starts_with(prefix)) expected.insert(value);
    find_prefix(index, text, [&visited](int value) {
      visited.insert(value);
      return false;
    });
    REQUIRE(visited == expected);
    CHECK(find_prefix(index, text, [](int) { return true; }) == !expected.empty());
  }
}

}  // namespace ouro::kv::prefix_index_test
