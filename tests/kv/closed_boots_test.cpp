// Boots that ended take no room in a clock, and count as seen for ever (rule R14).
#include "cluster/state/boot_numbers.hpp"
#include "cluster/state/command_codec.hpp"
#include "kv/maintenance/boot_closer.hpp"
#include "kv/model/dot_set.hpp"
#include "raft/types.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <string>
#include <vector>

namespace ouro::kv::closed_boots_test {
namespace {

constexpr Boot boots = 6;
constexpr std::array<std::uint64_t, 6> counters{1, 2, 3, 4, counter_max - 1, counter_max};

/// Dots by which two sets of random_set() can be told apart.
std::vector<Dot> probes() {
  std::vector<Dot> dots;
  for (const NodeId node : {n0, n1})
    for (Boot boot = 0; boot <= boots + 1; ++boot)
      for (const std::uint64_t counter : counters) dots.push_back({{node, boot}, counter});
  return dots;
}

DotSet random_set(SeededRandom& random) {
  DotSet set;
  for (std::uint64_t i = random.below(6); i > 0; --i) {
    const Actor actor{random.below(2) == 0 ? n0 : n1, static_cast<Boot>(random.below(boots + 1))};
    std::uint64_t first = counters[random.below(counters.size())];
    std::uint64_t last = counters[random.below(counters.size())];
    if (first > last) std::swap(first, last);
    if (actor.boot > 0 && random.below(3) == 0) {
      set.add_closed(actor);
    } else if (random.below(3) == 0) {
      set.add(Interval{actor, 1, counter_max});
    } else {
      set.add(Interval{actor, first, last});
    }
  }
  return set;
}

TEST_CASE("a closed beginning holds every dot of all boots up to its own") {
  DotSet set{dot(n0, 7, 1), dot(n0, 3, 2), dot(n0, 1, 5), dot(n1, 1, 1)};
  set.add_closed({n0, 4});
  CHECK(set.interval_count() == 3);
  CHECK(set.contains(dot(n0, counter_max, 1)));
  CHECK(set.contains(dot(n0, 1, 4)));
  CHECK(set.contains(dot(n0, 1, 5)));
  CHECK_FALSE(set.contains(dot(n0, 2, 5)));
  CHECK_FALSE(set.contains(dot(n1, 2, 1)));
}

TEST_CASE("thousands of closed boots take as much room as one") {
  DotSet set;
  for (Boot boot = 1; boot <= 5000; ++boot) {
    set.add(Interval{{n0, boot}, 1, 9});
    if (boot > 1) set.add_closed({n0, boot - 1});
  }
  CHECK(set.interval_count() == 2);
  std::string bytes;
  set.encode(bytes);
  CHECK(bytes.size() < 16);
}

TEST_CASE("set operations with closed beginnings agree with their meaning for every dot") {
  for (std::uint64_t seed = 1; seed <= 5000; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const DotSet a = random_set(random), b = random_set(random);
    DotSet both = a;
    both.add(b);
    const DotSet shared = a.intersection(b), rest = a.difference(b);
    bool covers = true;
    bool right = true;
    for (const Dot& dot : probes()) {
      const bool in_a = a.contains(dot), in_b = b.contains(dot);
      covers = covers && (in_a || !in_b);
      right = right && both.contains(dot) == (in_a || in_b) &&
              shared.contains(dot) == (in_a && in_b) && rest.contains(dot) == (in_a && !in_b);
    }
    CHECK(right);
    CHECK(a.covers(b) == covers);
    CHECK(a.intersects(b) == !shared.empty());
    // Equal sets have one form.
    DotSet again = rest;
    again.add(shared);
    CHECK(again == a);
    DotSet other_way = b;
    other_way.add(a);
    CHECK(other_way == both);
    std::string bytes;
    both.encode(bytes);
    Reader reader(bytes);
    const Result<DotSet> read = DotSet::decode(reader);
    REQUIRE(read);
    CHECK(*read == both);
  }
}

/// Dots, whole boots and ranges of whole boots, all at `numbers`.
DotSet random_timed_set(SeededRandom& random, const std::vector<Boot>& numbers) {
  DotSet set;
  for (std::uint64_t i = random.below(6); i > 0; --i) {
    const Actor actor{random.one_in(4) ? n0 : n1, numbers[random.below(numbers.size())]};
    const Boot since = numbers[random.below(numbers.size())];
    const std::uint64_t counter = counters[random.below(counters.size())];
    if (actor.boot >= cluster::timed_boot_min && random.one_in(2))
      set.add(Interval{actor, 0, counter_max, since <= actor.boot ? since : 0});
    else
      set.add(Interval{actor, random.one_in(2) ? 1 : counter,
                       random.one_in(2) ? counter_max : counter});
  }
  return set;
}

TEST_CASE("set operations are exact and small across the gaps between timed boots") {
  const std::vector<Boot> numbers{1,           2,           3,           200'000'000,
                                  200'000'001, 200'000'002, 200'003'600, 230'000'000};
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const DotSet a = random_timed_set(random, numbers), b = random_timed_set(random, numbers);
    DotSet both = a, other_way = b;
    both.add(b);
    other_way.add(a);
    const DotSet shared = a.intersection(b), rest = a.difference(b);
    bool right = true;
    for (const Boot number : numbers)
      for (const Boot boot : {number - 1, number, number + 1})
        for (const std::uint64_t counter : counters) {
          const Dot dot{{n1, boot}, counter};
          const bool in_a = a.contains(dot), in_b = b.contains(dot);
          right = right && both.contains(dot) == (in_a || in_b) &&
                  shared.contains(dot) == (in_a && in_b) && rest.contains(dot) == (in_a && !in_b);
        }
    REQUIRE(right);
    REQUIRE(rest.interval_count() < 30);
    REQUIRE(b.covers(a) == rest.empty());
    DotSet again = rest;
    again.add(shared);
    REQUIRE((again == a && other_way == both));
    for (const DotSet& set : {both, shared, rest}) {
      std::string bytes;
      set.encode(bytes);
      Reader reader(bytes);
      const Result<DotSet> read = DotSet::decode(reader);
      REQUIRE((read && *read == set));
    }
  }
}

TEST_CASE("without a timed boot no set has a form that feature level 1 cannot read") {
  for (const Boot last : {Boot{9}, Boot{70'000}, std::numeric_limits<Boot>::max()}) {
    DotSet closed;
    closed.add_closed({n0, last});
    const DotSet rest = closed.difference(DotSet{dot(n0, 5, 3)});
    CHECK(std::ranges::none_of(rest.intervals(), [](const Interval& i) { return i.since != 0; }));
  }
}

// With one command for all arcs the log refused it, and runs that ended were never closed.
TEST_CASE("the log takes the proof of the largest ring", "[R14]") {
  std::vector<cluster::ArcDigest> digests;
  for (ring::Arc arc = 0; arc < ring::arc_count_max; ++arc)
    for (const unsigned n : {2u, 3u, 5u})
      digests.push_back({arc, static_cast<std::uint8_t>(n), ~std::uint64_t{arc}});
  std::vector<cluster::ArcDigest> told;
  for (const cluster::CloseBoots& part : closing_commands(17, digests)) {
    CHECK(cluster::encode_command({part, {"the cluster itself", ~std::uint64_t{0}}}).size() <
          raft::command_size_max / 2);
    CHECK((told.empty() || part.digests.front().arc == told.back().arc + 1));
    told.insert(told.end(), part.digests.begin(), part.digests.end());
  }
  CHECK((told == digests));
}

}  // namespace
}  // namespace ouro::kv::closed_boots_test
