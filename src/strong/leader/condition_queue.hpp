// Tests the costly conditions of transactions on a lane, so that they do not occupy the loop.
#pragma once

#include "strong/leader/effects.hpp"
#include "strong/model/evaluate.hpp"

#include <cstddef>
#include <deque>
#include <optional>
#include <span>
#include <vector>

namespace ouro::strong {

/// A `where` compare or the condition of an item, with the value that was read for it.
struct ConditionTest {
  std::size_t index = 0;  ///< In Txn::compare.
  Compare compare{};
  SharedBytes value{};
};

/// The conditions of the transaction, or none if evaluate() can test them all in a few
/// milliseconds. `reads` is as for evaluate().
std::vector<ConditionTest> costly_conditions(const Txn& txn, const TxnPlan& plan,
                                             std::span<const ShardRead> reads,
                                             const TxnLimits& limits);

/// Runs one job at a time, because reads of the disk share the lane.
class ConditionQueue {
 public:
  using Done = std::move_only_function<void(std::optional<TestedConditions>)>;

  ConditionQueue(const Leadership& host, Effects& effects) : host_(host), effects_(effects) {}

  /// Calls `done` later: without results if the deadline has passed by then.
  void test(std::vector<ConditionTest> tests, Instant deadline, Done done);

 private:
  struct Entry {
    std::vector<ConditionTest> tests;
    Instant deadline;
    Done done;
  };

  void run_first();

  const Leadership& host_;
  Effects& effects_;
  std::deque<Entry> entries_;  // the first one is running; the open calls bound them
};

/// The failure of a transaction that got no results.
Failure conditions_timed_out();

}  // namespace ouro::strong
