#include "tests/consistency/serializability.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::consistency::serializability_test {
namespace {

using History = std::vector<ListTransaction>;
using Lists = std::map<std::uint32_t, std::vector<std::uint64_t>>;

constexpr std::uint32_t x = 0, y = 1;
constexpr Interval overlapping{1, 10}, afterwards{20, 21};

ListOperation appends(std::uint32_t key, std::uint64_t element) { return {key, element}; }
ListOperation reads(std::uint32_t key, std::vector<std::uint64_t> list) {
  return {key, std::nullopt, std::move(list)};
}
ListTransaction txn(std::vector<ListOperation> operations, Interval interval = overlapping,
                    Outcome outcome = Outcome::applied) {
  return {std::move(operations), interval, outcome};
}

std::string verdict(const History& history) {
  return serializability_violation(history).value_or("none");
}

/// Runs a transaction on `lists`; false if one of its reads does not match.
bool replay(const ListTransaction& transaction, Lists& lists) {
  for (const ListOperation& operation : transaction.operations) {
    if (operation.appended)
      lists[operation.key].push_back(*operation.appended);
    else if (transaction.outcome == Outcome::applied && operation.read != lists[operation.key])
      return false;
  }
  return true;
}

/// The definition: tries every order.
bool has_order(const History& history, unsigned placed = 0, const Lists& lists = {}) {
  const auto is_open = [&](std::size_t i) {
    return (placed >> i & 1) == 0 && history[i].outcome == Outcome::applied;
  };
  bool complete = true;
  for (std::size_t i = 0; i < history.size(); ++i) {
    complete = complete && !is_open(i);
    bool fits = (placed >> i & 1) == 0 && history[i].outcome != Outcome::rejected;
    for (std::size_t j = 0; j < history.size(); ++j)
      if (is_open(j) && history[j].interval.returned < history[i].interval.called) fits = false;
    Lists after = lists;
    if (fits && replay(history[i], after) && has_order(history, placed | 1U << i, after))
      return true;
  }
  return complete;
}

/// A serial execution in which some reads are stale and the intervals are arbitrary.
History faulty_history(SeededRandom& random) {
  History history(2 + random.below(4));
  Lists lists;
  std::uint64_t element = 0, position = 0;
  for (ListTransaction& transaction : history) {
    const std::uint64_t called = random.below(8) + (position += 2);
    transaction.interval = {called, called + random.below(10)};
    if (random.one_in(4)) transaction.outcome = static_cast<Outcome>(random.below(3));
    for (std::uint64_t count = 1 + random.below(3); count > 0; --count) {
      const auto key = static_cast<std::uint32_t>(random.below(2));
      ListOperation operation = reads(key, lists[key]);
      if (random.one_in(2)) operation = appends(key, lists[key].emplace_back(++element));
      if (!operation.read.empty() && random.one_in(4)) operation.read.pop_back();
      transaction.operations.push_back(std::move(operation));
    }
  }
  return history;
}

TEST_CASE("strictly serializable list histories are accepted") {
  CHECK(verdict({}) == "none");
  CHECK(verdict({txn({appends(x, 1), appends(y, 2)}), txn({reads(x, {}), reads(y, {})}),
                 txn({reads(x, {1}), appends(x, 3), reads(x, {1, 3})}, afterwards)}) == "none");
  // An unknown transaction may commit late, or never.
  const ListTransaction lost = txn({appends(x, 1)}, {1, 2}, Outcome::unknown);
  CHECK(verdict({lost, txn({reads(x, {})}, {3, 4})}) == "none");
  CHECK(verdict({lost, txn({appends(x, 2)}, {3, 4}), txn({reads(x, {2, 1})}, {5, 6})}) == "none");
}

TEST_CASE("reads that no version order explains are reported") {
  const ListTransaction one = txn({appends(x, 1)}), two = txn({appends(x, 2)});
  CHECK(verdict({txn({reads(x, {9})})}).starts_with("unknown element"));
  CHECK(verdict({one, txn({reads(x, {1, 1})})}).starts_with("duplicate element"));
  CHECK(verdict({txn({appends(x, 1)}, overlapping, Outcome::rejected), txn({reads(x, {1})})})
            .starts_with("aborted read"));
  CHECK(verdict({one, two, txn({reads(x, {1})}), txn({reads(x, {2})})})
            .starts_with("incompatible order"));
  CHECK(verdict({txn({appends(x, 1), reads(x, {})})}).starts_with("internal"));
  CHECK(verdict({txn({reads(x, {1}), appends(x, 1)})}).starts_with("internal"));
  CHECK(verdict({txn({appends(x, 1), appends(x, 2)}), txn({reads(x, {2, 1})})})
            .starts_with("internal"));
}

TEST_CASE("each kind of dependency cycle is reported") {
  SECTION("G0, write cycle") {
    CHECK(verdict({txn({appends(x, 1), appends(y, 2)}), txn({appends(x, 3), appends(y, 4)}),
                   txn({reads(x, {1, 3}), reads(y, {4, 2})})}) == "cycle: T0 -ww-> T1 -ww->");
  }
  SECTION("G1b, intermediate read") {
    CHECK(verdict({txn({appends(x, 1), appends(x, 2)}), txn({reads(x, {1})})}) ==
          "cycle: T0 -wr-> T1 -rw->");
  }
  SECTION("G1c, circular information flow") {
    CHECK(verdict({txn({appends(x, 1), reads(y, {2})}), txn({appends(y, 2), reads(x, {1})})}) ==
          "cycle: T0 -wr-> T1 -wr->");
  }
  SECTION("G2, write skew") {
    CHECK(verdict({txn({reads(y, {}), appends(x, 1)}), txn({reads(x, {}), appends(y, 2)})}) ==
          "cycle: T0 -rw-> T1 -rw->");
  }
  SECTION("half of an unknown transaction") {
    CHECK(verdict({txn({appends(x, 1), appends(y, 2)}, overlapping, Outcome::unknown),
                   txn({reads(x, {1}), reads(y, {})}, afterwards)}) == "cycle: T0 -wr-> T1 -rw->");
  }
  SECTION("a stale read, which is serializable but not strictly") {
    CHECK(verdict({txn({appends(x, 1)}), txn({reads(x, {})}, afterwards)}) ==
          "cycle: T0 -time-> T1 -rw->");
  }
}

TEST_CASE("the serializability checker agrees with a search of all orders") {
  SeededRandom random(1);
  unsigned accepted = 0;
  constexpr unsigned rounds = 4000;
  for (unsigned round = 0; round < rounds; ++round) {
    const History history = faulty_history(random);
    const bool expected = has_order(history);
    accepted += expected ? 1 : 0;
    if ((verdict(history) == "none") == expected) continue;
    CAPTURE(round, verdict(history));
    REQUIRE((verdict(history) == "none") == expected);
  }
  CHECK(accepted > rounds / 10);
  CHECK(accepted < rounds * 9 / 10);
}

}  // namespace
}  // namespace ouro::consistency::serializability_test
