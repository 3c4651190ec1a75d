#include "security/grant_set.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace ouro::security::grant_set_test {
namespace {

using cluster::Grant;
using Grants = std::vector<Grant>;

/// Neighbours, and both ends of the byte order.
constexpr std::array<char, 5> letters{'\0', 'a', 'b', '\xfe', '\xff'};
constexpr std::size_t text_size_max = 2;

std::string random_text(Random& random) {
  std::string text;
  for (std::uint64_t size = random.below(text_size_max + 1); size > 0; --size)
    text += letters.at(random.below(letters.size()));
  return text;
}

/// Has a key in every interval that prefixes and bounds of random_text() can delimit: it adds a
/// byte in each gap between the letters, and one more position.
std::vector<std::string> universe() {
  std::string bytes(letters.begin(), letters.end());
  bytes += "\1c";
  std::vector<std::string> keys{""};
  for (std::size_t i = 0; i < keys.size(); ++i)
    if (keys[i].size() <= text_size_max)
      for (const char byte : bytes) keys.push_back(keys[i] + byte);
  return keys;
}

Grants random_grants(Random& random) {
  constexpr std::array<const char*, 4> buckets{"b", "b", "c", "*"};
  Grants grants(random.below(9));
  for (Grant& grant : grants) {
    grant.bucket = buckets.at(random.below(buckets.size()));
    grant.prefix = random_text(random);
    if (grant.prefix.empty() && !random.one_in(6)) grant.prefix = "a";
    grant.verbs = random.one_in(3) ? Verbs(Verb::read) : Verbs{Verb::read, Verb::list};
  }
  return grants;
}

bool brute_force(const Grants& grants, Verb verb, const std::string& bucket,
                 const std::string& key) {
  return std::ranges::any_of(grants, [&](const Grant& grant) {
    return grant.verbs.has_any(verb) && (grant.bucket == bucket || grant.bucket == "*") &&
           key.starts_with(grant.prefix);
  });
}

TEST_CASE("keys and ranges are allowed exactly where brute force allows every key") {
  const std::vector<std::string> keys = universe();
  unsigned allowed_ranges = 0, denied_ranges = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const Grants grants = random_grants(random);
    const GrantSet set(grants);
    std::vector<std::string> denied;
    for (const std::string& key : keys)
      if (!brute_force(grants, Verb::list, "b", key)) denied.push_back(key);
    std::vector<std::string> denied_by_set;
    for (const std::string& key : keys)
      if (!set.allows_key(Verb::list, "b", key)) denied_by_set.push_back(key);
    REQUIRE((denied_by_set == denied));
    REQUIRE(set.allows_bucket(Verb::list, "b") == denied.empty());
    REQUIRE_FALSE(set.verbs_in("b").has_any(Verb::write));
    for (int round = 0; round < 30; ++round) {
      const std::string prefix = random_text(random), start = random_text(random),
                        end = random_text(random);
      const auto inside = [&](const std::string& key) {
        return key.starts_with(prefix) && key >= start && (end.empty() || key < end);
      };
      const bool has_keys = std::ranges::any_of(keys, inside);
      const bool expected =
          has_keys ? std::ranges::none_of(denied, inside) : denied.size() < keys.size();
      CAPTURE(round);
      REQUIRE(set.allows_range(Verb::list, "b", {prefix, start, end}) == expected);
      if (has_keys) ++(expected ? allowed_ranges : denied_ranges);
    }
  }
  CHECK(allowed_ranges > 500);
  CHECK(denied_ranges > 500);
}

TEST_CASE("a set covers another exactly if it allows every key that the other allows") {
  const std::vector<std::string> keys = universe();
  unsigned covered = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const Grants before = random_grants(random);
    Grants after = before;
    if (!after.empty()) after[random.below(after.size())].prefix = random_text(random);
    bool expected = true;
    for (const char* const bucket : {"b", "c", "other"})
      for (const Verb verb : {Verb::read, Verb::list})
        for (const std::string& key : keys)
          expected = expected && (!brute_force(before, verb, bucket, key) ||
                                  brute_force(after, verb, bucket, key));
    REQUIRE(GrantSet(after).covers(GrantSet(before)) == expected);
    covered += expected ? 1 : 0;
  }
  CHECK(covered > 10);
  CHECK(covered < 90);
}

TEST_CASE("adjacent grants cover a range together, and a gap between them denies it") {
  const Grants grants{{"b", "t1", Verb::list}, {"*", "t2", Verb::list}, {"b", "t4", Verb::list}};
  const GrantSet set(grants);
  CHECK(set.allows_range(Verb::list, "b", {"", "t1", "t3"}));
  CHECK_FALSE(set.allows_range(Verb::list, "b", {"", "t1", "t30"}));
  CHECK_FALSE(set.allows_range(Verb::list, "b", {"", "t4", ""}));
  CHECK_FALSE(set.allows_range(Verb::list, "b", {"t", "", ""}));
}

TEST_CASE("a cluster-wide verb grants nothing on keys, and losing it is a reduction") {
  const Grants grants{{"*", "", Verb::backup}};
  const GrantSet set(grants);
  CHECK(set.verbs() == Verbs(Verb::backup));
  CHECK(set.verbs_in("b").empty());
  CHECK_FALSE(set.allows_key(Verb::backup, "b", "k"));
  CHECK_FALSE(GrantSet(Grants()).covers(set));
}

}  // namespace
}  // namespace ouro::security::grant_set_test
