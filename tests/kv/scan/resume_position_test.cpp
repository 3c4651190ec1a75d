#include "kv/scan/resume_position.hpp"

#include "base/random.hpp"
#include "kv/model/storage_key.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

namespace ouro::kv::resume_position_test {
namespace {

TEST_CASE("a scan that resumes reports each wanted key once and names no other") {
  const KeyFilter filter{"mine", "mine2", ""};
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const std::array<ring::Token, 6> tokens{0, 1, random.next(), random.next(), ~0ULL - 1, ~0ULL};
    std::set<std::string> rows, wanted;
    for (int i = 0; i < 60; ++i) {
      const std::string bucket(1, static_cast<char>('a' + random.below(3)));
      const std::string key = std::array{"a-secret", "mine", "z-secret"}.at(random.below(3)) +
                              std::to_string(random.below(5));
      const std::string row = data_key({tokens.at(random.below(tokens.size())), bucket, 1, key});
      rows.insert(row);
      if (bucket == "b" && filter.takes(key)) wanted.insert(row);
    }
    std::vector<std::string> reported;
    for (std::string position;;) {
      std::string passed = position;
      auto row = rows.lower_bound(position);
      for (auto budget = 1 + random.below(3); budget > 0 && row != rows.end(); --budget, ++row)
        if (wanted.contains(*row)) reported.push_back(passed = *row);
      if (row == rows.end()) break;
      position = resume_position(*row, passed, {"b", 1, filter});
      REQUIRE((position > passed));
      REQUIRE(!position.contains("secret"));
    }
    REQUIRE(std::ranges::equal(reported, wanted));
  }
}

TEST_CASE("a position does not reveal the token of a key that is not wanted") {
  const KeyFilter filter{"mine", "", ""};
  const std::string position =
      resume_position(data_key({0x8123456789abcdef, "b", 1, "other"}), "", {"b", 1, filter});
  CHECK(position == std::string("\x80\0\0\0\0\0\0\0", 8));
}

}  // namespace
}  // namespace ouro::kv::resume_position_test
