// The counters of runs that share a boot number stay apart.
#include "kv/model/run_counters.hpp"

#include "kv/model/types/counter.hpp"
#include "tests/support/catch.hpp"

#include <limits>

namespace ouro::kv::run_counters_test {
namespace {

constexpr Actor boot{NodeId(1), 7};
constexpr std::uint64_t low = counter_base_min;
constexpr std::uint64_t high = counter_base_max / 2;

DotSet three_runs() {
  DotSet seen;
  seen.add(Interval{boot, 1, 5});
  seen.add(Interval{boot, low + 1, low + 9});
  seen.add(Interval{boot, high + 1, high + 3});
  return seen;
}

TEST_CASE("a random counter base lies between 2^32 and 2^62") {
  CHECK(random_counter_base(0) == counter_base_min);
  CHECK(random_counter_base(counter_base_max - counter_base_min - 1) == counter_base_max - 1);
  CHECK(random_counter_base(std::numeric_limits<std::uint64_t>::max()) < counter_base_max);
}

TEST_CASE("a run follows its own counters in the clock and not those of another run") {
  const DotSet seen = three_runs();
  CHECK(last_counter_of_run(seen, boot, 0) == 5);
  CHECK(last_counter_of_run(seen, boot, low) == low + 9);
  CHECK(last_counter_of_run(seen, boot, high) == high + 3);
  CHECK(last_counter_of_run(seen, boot, high / 2) == high / 2);
  CHECK(last_counter_of_run(seen, boot, 8) == 8);
}

TEST_CASE("a closed boot has no counters left in any range") {
  DotSet seen = three_runs();
  seen.add_closed(boot);
  CHECK(last_counter_of_run(seen, boot, 0) == counter_max);
  CHECK(last_counter_of_run(seen, boot, low) == counter_max);
}

TEST_CASE("two runs with one boot number keep separate shares of a counter") {
  std::vector<Sibling> live;
  DotSet seen;
  const auto add = [&](std::uint64_t counter, CounterValue amount) {
    const Dot dot{boot, counter};
    Replacement change = CounterState(live, 0).apply({false, amount}, {}, {dot, seen});
    std::erase_if(live, [&](const Sibling& entry) { return change.replaced.contains(entry.dot); });
    change.entries.at(0).dot = dot;
    live.push_back(change.entries.at(0));
    seen.add(dot);
  };
  add(high + 1, 1);
  add(low + 1, 10);
  add(low + 2, 100);
  CHECK(live.size() == 2);
  CHECK((CounterState(live, 0).value() == 111));
}

}  // namespace
}  // namespace ouro::kv::run_counters_test
