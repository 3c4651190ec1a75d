// The hold table against a direct statement of its rule.
#include "strong/model/holds.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <iterator>

namespace ouro::strong::holds_test {

bool excludes(const Claims& writer, const Claims& other) {
  const auto covers = [](const Claims& claims, const std::string& key, bool exclusively) {
    const auto is_row = [&](const Claims::Row& row) {
      return row.key == key && (row.exclusive || !exclusively);
    };
    const auto in_range = [&](const Claims::Range& range) {
      return key >= range.rows.start && key < range.rows.end && (range.exclusive || !exclusively);
    };
    return std::ranges::any_of(claims.rows, is_row) || std::ranges::any_of(claims.ranges, in_range);
  };
  for (const std::string key : {"a", "b", "c", "d", "e"})
    if (covers(writer, key, true) && covers(other, key, false)) return true;
  return false;
}

Claims random_claims(Random& random) {
  const auto key = [](std::uint64_t index) {
    return std::string(1, static_cast<char>('a' + index));
  };
  Claims claims;
  while (random.one_in(4))
    claims.ranges.push_back({{key(random.below(5)), key(random.below(6))}, random.one_in(2)});
  for (std::uint64_t index = 0; index < 5; ++index)
    if (random.one_in(3)) claims.rows.push_back({key(index), random.one_in(2)});
  return claims;
}

TEST_CASE("a request is granted exactly when no earlier one conflicts with it") {
  SeededRandom random(1);
  HoldTable table;
  std::map<HoldTable::Id, Claims> requests;
  std::set<HoldTable::Id> told;
  for (int step = 0; step < 3000; ++step) {
    if (requests.size() <= random.below(12)) {
      const Claims claims = random_claims(random);
      const HoldTable::Id id = table.add(claims);
      requests.emplace(id, claims);
      if (table.granted(id)) told.insert(id);
    } else {
      const auto victim =
          std::next(requests.begin(), static_cast<std::ptrdiff_t>(random.below(requests.size())));
      for (const HoldTable::Id id : table.remove(victim->first)) told.insert(id);
      requests.erase(victim);
    }
    for (auto at = requests.begin(); at != requests.end(); ++at) {
      const bool free = std::none_of(requests.begin(), at, [&](const auto& earlier) {
        return excludes(earlier.second, at->second) || excludes(at->second, earlier.second);
      });
      CAPTURE(step);
      REQUIRE(told.contains(at->first) == free);
    }
  }
}

}  // namespace ouro::strong::holds_test
