#include "strong/leader/item_expiry.hpp"

#include "strong/leader/item_sweep.hpp"
#include "strong/model/index/index_rows.hpp"
#include "strong/model/index/table_schema.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// As in DynamoDB, an older time is taken for a mistake.
constexpr std::uint64_t expiry_age_seconds_max = std::uint64_t{5} * 365 * 86'400;
/// A write can set any time, so each round starts over and skips the tombstones of earlier ones.
/// The pause after it is this multiple of its scans' duration, within the bounds below.
constexpr int expiry_pause_factor = 50;
constexpr Duration expiry_pause_min = std::chrono::seconds(1);
constexpr Duration expiry_pause_max = std::chrono::seconds(60);

}  // namespace

void ItemExpiry::tick() {
  if (!round_.empty() || term_.host.now() < next_round_) return;
  const std::uint64_t now = term_.host.wall().steady / 1'000'000;
  if (now == 0) return;
  const std::string oldest = expiry_term(now - std::min(now, expiry_age_seconds_max));
  for (const auto& [id, table] : tables_.by_id)
    if (term_.indexes.is_ready(table.ttl_index))
      round_.push_back(
          {id, table.ttl_index, index_rows_between(table.ttl_index, oldest, expiry_term(now + 1))});
  step();
}

void ItemExpiry::step() {
  if (round_.empty()) {
    const Duration pause = std::exchange(scan_time_, {}) * expiry_pause_factor;
    next_round_ = term_.host.now() + std::clamp(pause, expiry_pause_min, expiry_pause_max);
    return;
  }
  const auto is_enabled = [this] {
    const Due& due = round_.front();
    return tables_.serves(due.table) && tables_.by_id.at(due.table).ttl_index == due.index;
  };
  sweep_items(term_, {round_.front().rows, is_enabled}, [this](SweptItems swept) {
    Due due = std::move(round_.front());
    round_.pop_front();
    scan_time_ += swept.scan_time;
    due.rows.start = std::move(swept.resume);
    if (!swept.failed && !due.rows.start.empty()) round_.push_back(std::move(due));
    step();
  });
}

}  // namespace ouro::strong
