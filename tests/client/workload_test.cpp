#include "client/load/workload.hpp"
#include "client/load/value_text.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ouro::client::workload_test {
namespace {

constexpr int many = 100'000;

std::map<Action, int> actions_of(std::string_view letter) {
  Workload workload(*mix_named(letter), 1000, 1);
  std::map<Action, int> actions;
  for (int i = 0; i < many; ++i) ++actions[workload.next().action];
  return actions;
}

TEST_CASE("the mixes have the shares that YCSB gives them") {
  const auto about = [](int count, int per_cent) {
    return count > many / 100 * per_cent - many / 100 && count < many / 100 * per_cent + many / 100;
  };
  CHECK(about(actions_of("a")[Action::update], 50));
  CHECK(about(actions_of("b")[Action::update], 5));
  CHECK(actions_of("c")[Action::read] == many);
  CHECK(about(actions_of("d")[Action::insert], 5));
  CHECK(about(actions_of("e")[Action::scan], 95));
  CHECK(about(actions_of("f")[Action::modify], 50));
  CHECK(!mix_named("g"));
}

TEST_CASE("a mix of writes alone has no reads") { CHECK(actions_of("w")[Action::update] == many); }

TEST_CASE("the most popular of a thousand keys takes an eighth of the requests") {
  Zipfian ranks(1000);
  SeededRandom random(1);
  std::vector<int> counts(1000);
  for (int i = 0; i < many; ++i) ++counts.at(ranks.next(random));
  CHECK(counts[0] > many / 100 * 12);
  CHECK(counts[0] < many / 100 * 14);
  CHECK(counts[1] < counts[0] * 6 / 10);
  CHECK(counts[1] > counts[0] * 4 / 10);
  CHECK(counts[999] > 0);
}

TEST_CASE("ranks stay in their range, however few there are") {
  SeededRandom random(1);
  for (const std::uint64_t count : {1, 2, 3, 5}) {
    Zipfian ranks(count);
    for (int i = 0; i < 1000; ++i) REQUIRE(ranks.next(random) < count);
  }
}

TEST_CASE("inserts make new keys, and those are read most where the latest count") {
  Workload workload(*mix_named("d"), 1000, 1);
  std::set<std::uint64_t> inserted;
  int recent = 0, reads = 0;
  for (int i = 0; i < many; ++i) {
    const Operation operation = workload.next();
    if (operation.action == Action::insert) {
      REQUIRE(operation.key == 1000 + inserted.size());
      inserted.insert(operation.key);
    } else {
      REQUIRE(operation.key < 1000 + inserted.size());
      ++reads;
      recent += operation.key + 10 >= 1000 + inserted.size() ? 1 : 0;
    }
  }
  CHECK(recent > reads / 4);
}

TEST_CASE("the hottest key has YCSB's share of 3.8 per cent, also while keys are inserted") {
  Workload workload(*mix_named("e"), 10'000, 1);
  std::map<std::uint64_t, int> counts;
  int most = 0;
  for (int i = 0; i < many; ++i) most = std::max(most, ++counts[workload.next().key]);
  CHECK(most > many / 100 * 3);
  CHECK(most < many / 100 * 4);
}

TEST_CASE("values differ from each other, and may be longer than their text") {
  ValueText text(1);
  std::string first(std::size_t{8} << 20, '?'), second(100, '?');
  text.fill(first);
  CHECK(first.find('?') == std::string::npos);
  first.resize(100);
  text.fill(first);
  text.fill(second);
  CHECK(first != second);
}

TEST_CASE("a seed decides the sequence") {
  Workload a(*mix_named("a"), 100, 7), b(*mix_named("a"), 100, 7);
  for (int i = 0; i < 1000; ++i) {
    const Operation one = a.next(), other = b.next();
    REQUIRE(one.key == other.key);
    REQUIRE(one.action == other.action);
  }
}

}  // namespace
}  // namespace ouro::client::workload_test
