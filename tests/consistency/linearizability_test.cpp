#include "tests/consistency/linearizability.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <vector>

namespace ouro::consistency::linearizability_test {
namespace {

using Kind = RegisterOperation::Kind;
using History = std::vector<RegisterOperation>;

RegisterOperation reads(std::uint64_t value, Interval interval) {
  return {Kind::read, value, 0, interval};
}
RegisterOperation writes(std::uint64_t value, Interval interval,
                         Outcome outcome = Outcome::applied) {
  return {Kind::write, value, 0, interval, outcome};
}
RegisterOperation swaps(std::uint64_t from, std::uint64_t to, Interval interval,
                        Outcome outcome = Outcome::applied) {
  return {Kind::swap, to, from, interval, outcome};
}
RegisterOperation mismatches(std::uint64_t expected, Interval interval) {
  return {Kind::mismatch, 0, expected, interval};
}

bool linearizable(const History& history) { return !linearizability_violation(history); }

/// The definition: tries every order.
bool has_order(const History& history, unsigned placed = 0, std::uint64_t value = 0) {
  const auto is_open = [&](std::size_t i) {
    return (placed >> i & 1) == 0 && history[i].outcome == Outcome::applied;
  };
  bool complete = true;
  for (std::size_t i = 0; i < history.size(); ++i) {
    complete = complete && !is_open(i);
    const RegisterOperation& next = history[i];
    bool fits = (placed >> i & 1) == 0 && next.outcome != Outcome::rejected;
    for (std::size_t j = 0; j < history.size(); ++j)
      if (is_open(j) && history[j].interval.returned < next.interval.called) fits = false;
    if (next.kind == Kind::read) fits = fits && next.value == value;
    if (next.kind == Kind::swap) fits = fits && next.expected == value;
    if (next.kind == Kind::mismatch) fits = fits && next.expected != value;
    const bool stores = next.kind == Kind::write || next.kind == Kind::swap;
    if (fits && has_order(history, placed | 1U << i, stores ? next.value : value)) return true;
  }
  return complete;
}

TEST_CASE("linearizable register histories are accepted") {
  CHECK(linearizable({}));
  CHECK(linearizable({reads(0, {1, 2}), writes(1, {3, 4}), reads(1, {5, 6})}));
  CHECK(linearizable({writes(1, {1, 9}), reads(0, {2, 3}), reads(1, {4, 5})}));
  CHECK(linearizable({writes(1, {1, 4}), writes(2, {2, 3}), reads(1, {5, 6})}));
  CHECK(linearizable({swaps(0, 1, {1, 4}), mismatches(0, {2, 3}), reads(1, {5, 6})}));
  // An unknown write may take effect long after its call, or never.
  CHECK(linearizable({writes(1, {1, 2}, Outcome::unknown), writes(2, {3, 4}), reads(1, {5, 6})}));
  CHECK(linearizable({writes(1, {1, 2}, Outcome::unknown), reads(0, {3, 4})}));
  CHECK(linearizable({writes(1, {1, 2}, Outcome::unknown), mismatches(0, {3, 4})}));
  CHECK(linearizable({swaps(1, 2, {1, 2}, Outcome::unknown), writes(1, {3, 4}, Outcome::unknown),
                      reads(2, {5, 6})}));
}

TEST_CASE("each anomaly of a register is reported") {
  SECTION("a stale read") {
    const auto violation =
        linearizability_violation({writes(1, {1, 2}), writes(2, {3, 4}), reads(1, {5, 6})});
    CHECK(violation == "no linearization includes the read of 1 during [5, 6]");
  }
  CHECK(!linearizable({writes(1, {1, 2}), reads(0, {3, 4})}));                    // lost write
  CHECK(!linearizable({reads(1, {1, 2}), writes(1, {3, 4})}));                    // future read
  CHECK(!linearizable({writes(1, {1, 9}), reads(1, {2, 3}), reads(0, {4, 5})}));  // reversal
  CHECK(!linearizable({swaps(0, 1, {1, 3}), swaps(0, 2, {2, 4})}));               // two winners
  CHECK(!linearizable({writes(1, {1, 2}), mismatches(1, {3, 4})}));               // false conflict
  CHECK(!linearizable({writes(1, {1, 2}, Outcome::rejected), reads(1, {3, 4})}));
  // An unknown write takes effect at most once.
  CHECK(!linearizable({writes(1, {1, 2}, Outcome::unknown), reads(1, {3, 4}), writes(2, {5, 6}),
                       reads(1, {7, 8})}));
}

TEST_CASE("the linearizability checker agrees with a search of all orders") {
  SeededRandom random(1);
  unsigned accepted = 0;
  constexpr unsigned rounds = 4000;
  for (unsigned round = 0; round < rounds; ++round) {
    History history(2 + random.below(6));
    for (RegisterOperation& operation : history) {
      const std::uint64_t called = random.below(20);
      operation = {static_cast<Kind>(random.below(4)),
                   random.below(4),
                   random.below(3),
                   {called, called + random.below(8)},
                   random.one_in(3) ? Outcome::unknown : Outcome::applied};
    }
    const bool expected = has_order(history);
    accepted += expected ? 1 : 0;
    if (linearizable(history) == expected) continue;
    CAPTURE(round);
    REQUIRE(linearizable(history) == expected);
  }
  CHECK(accepted > rounds / 10);
  CHECK(accepted < rounds * 9 / 10);
}

TEST_CASE("a long history with many unknown writes is decided") {
  History history;
  for (std::uint64_t i = 1; i <= 300; ++i) {
    history.push_back(writes(1000 + i, {10 * i, 10 * i + 1}, Outcome::unknown));
    history.push_back(writes(i, {10 * i + 2, 10 * i + 5}));
    history.push_back(reads(i, {10 * i + 3, 10 * i + 6}));
  }
  CHECK(linearizable(history));
  history.push_back(reads(7, {9000, 9001}));
  CHECK(linearizability_violation(history) ==
        "no linearization includes the read of 7 during [9000, 9001]");
}

}  // namespace
}  // namespace ouro::consistency::linearizability_test
