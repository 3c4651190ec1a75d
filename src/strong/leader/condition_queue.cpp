#include "strong/leader/condition_queue.hpp"

#include "strong/model/index/where.hpp"
#include "strong/model/items.hpp"

#include <cstdint>
#include <string_view>
#include <utility>

namespace ouro::strong {
namespace {

/// Each part of a condition may visit the whole value, so its cost is the product of their sizes.
constexpr std::uint64_t loop_condition_cost_max = 4'000'000;

const SharedBytes* value_read_for(std::string_view key, const TxnPlan& plan,
                                  std::span<const ShardRead> reads) {
  for (std::size_t part = 0; part < reads.size(); ++part) {
    const std::vector<NamedKey>& keys = plan.shards[part].reads.keys;
    for (std::size_t at = 0; at < keys.size(); ++at)
      if (keys[at].key == key) return &reads[part].keys[at].row.value;
  }
  return nullptr;
}

TestedConditions run_condition_tests(const std::vector<ConditionTest>& tests) {
  TestedConditions tested;
  for (const ConditionTest& each : tests) {
    const auto run =
        each.compare.target == Compare::Target::where ? where_passes : condition_passes;
    tested.emplace(each.index, run(each.compare, each.value.view()));
  }
  return tested;
}

}  // namespace

std::vector<ConditionTest> costly_conditions(const Txn& txn, const TxnPlan& plan,
                                             std::span<const ShardRead> reads,
                                             const TxnLimits& limits) {
  std::vector<ConditionTest> tests;
  if (txn.compare.empty() || is_conclusive(plan, reads)) return tests;
  std::uint64_t cost = 0, parsed = 0;
  for (std::size_t index = 0; index < txn.compare.size(); ++index) {
    const Compare& compare = txn.compare[index];
    if (compare.target != Compare::Target::where && compare.target != Compare::Target::condition)
      continue;
    const SharedBytes* const value = value_read_for(compare.key, plan, reads);
    if (value == nullptr || value->empty()) continue;
    parsed += value->size();
    if (parsed > limits.json_size) break;  // evaluate() fails here
    cost += value->size() * compare.value.size();
    tests.push_back({index, compare, *value});
  }
  if (cost <= loop_condition_cost_max) tests.clear();
  return tests;
}

void ConditionQueue::test(std::vector<ConditionTest> tests, Instant deadline, Done done) {
  entries_.push_back({std::move(tests), deadline, std::move(done)});
  if (entries_.size() == 1) run_first();
}

void ConditionQueue::run_first() {
  Entry& first = entries_.front();
  if (host_.now() >= first.deadline) first.tests.clear();
  effects_.offload(
      [tests = std::move(first.tests)](const Rows&) { return run_condition_tests(tests); },
      [this](TestedConditions tested) {
        Entry entry = std::move(entries_.front());
        entries_.pop_front();
        if (!entries_.empty()) run_first();
        if (host_.now() >= entry.deadline) return entry.done(std::nullopt);
        entry.done(std::move(tested));
      });
}

Failure conditions_timed_out() {
  return {FailureCode::overloaded,
          "the timeout expired while the conditions were being tested; nothing was applied. Raise "
          "the timeout, or use fewer conditions on large values"};
}

}  // namespace ouro::strong
