#include "kv/repair/region_lag.hpp"

#include "base/coding.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration lag_save_interval = std::chrono::seconds(10);
/// Ten years. It keeps a wrong wall clock from overflowing a Duration.
constexpr WallTime saved_lag_max = WallTime{315'360'000} * 1'000'000;

std::string lag_row_key(std::size_t loop) {
  std::string key = "lag";
  put_big32(key, static_cast<std::uint32_t>(loop));
  return key;
}

LagSample owner_lag(const OwnerRecord& record, Instant known, Duration overdue, Instant now) {
  Instant covered = record.here.empty() ? record.asked : record.here.batches.front().covered;
  if (covered == Instant()) covered = known;
  if (now - covered > overdue) return {covered, now - covered};
  if (record.here.empty() && record.was_equal) return {covered, Duration()};
  return {covered, record.compared - record.asked + record.here.age(now)};
}

}  // namespace

LagSample arc_lag(const ArcLedger& ledger, std::span<const NodeId> owners, Instant known,
                  Duration overdue, Instant now) {
  const auto is_sampled = [owners](const auto& peer) {
    return peer.second.asked != Instant() && std::ranges::count(owners, peer.first) > 0;
  };
  Instant newest{};
  for (const auto& peer : ledger.peers)
    if (is_sampled(peer)) newest = std::max(newest, peer.second.asked);
  if (newest == Instant()) return {known, now - known};
  LagSample worst{now, Duration()};
  for (const auto& peer : ledger.peers) {
    const OwnerRecord& record = peer.second;
    // Half of that time, so that an owner is left out before its samples are overdue.
    const bool down = now - record.asked > overdue && newest - record.asked > overdue / 2;
    if (!is_sampled(peer) || down) continue;
    const LagSample sample = owner_lag(record, known, overdue, now);
    worst = {std::min(worst.covered, sample.covered), std::max(worst.lag, sample.lag)};
  }
  return worst;
}

Task<Status> RegionLagMeter::load() {
  auto work = [&db = parts_.db,
               key = lag_row_key(parts_.home.state().parts.loop)]() -> Result<std::string> {
    const auto row = db.get(clocks_table, key);
    if (!row) return row.error();
    const auto& value = *row;
    return value ? std::string(value->view()) : std::string();
  };
  auto reading = on_lane<std::string>(parts_.lane, std::move(work));
  const Result<std::string> row = co_await std::move(reading);
  if (!row) co_return row.error();
  const Instant now = parts_.loop.clock().now();
  const WallTime wall = parts_.loop.clock().wall();
  Reader reader(*row);
  while (!reader.rest().empty()) {
    const auto region = static_cast<cluster::RegionId>(reader.fixed<std::uint16_t>());
    const auto covered = reader.fixed<WallTime>();
    if (!reader.ok()) break;
    const WallTime age = std::min(wall - std::min(wall, covered), saved_lag_max);
    covered_[region] = now - std::chrono::microseconds(static_cast<std::int64_t>(age));
  }
  co_return Status();
}

void RegionLagMeter::measure(Duration overdue) {
  const cluster::View& view = *arcs_.view();
  const Instant now = parts_.loop.clock().now();
  const cluster::RegionId own = view.region_of(parts_.self);
  const auto lags = std::make_shared<RegionLags>();
  std::map<cluster::RegionId, Instant> covered;
  for (const auto& [arc, owned] : arcs_.all()) {
    for (const std::span<const NodeId> owners : view.by_region(owned.readers)) {
      const cluster::RegionId region = view.region_of(owners.front());
      if (region == own) continue;
      const Instant known = covered_.try_emplace(region, now).first->second;
      const LagSample sample = arc_lag(owned.ledger, owners, known, overdue, now);
      (*lags)[region] = std::max((*lags)[region], sample.lag);
      Instant& oldest = covered.try_emplace(region, now).first->second;
      oldest = std::min(oldest, sample.covered);
    }
  }
  covered_ = std::move(covered);
  published_.publish(lags);
}

// Not synced: an older row only overstates the lag until the next comparison.
Task<void> RegionLagMeter::save() {
  const Instant now = parts_.loop.clock().now();
  if (now < save_due_) co_return;
  save_due_ = now + lag_save_interval;
  const WallTime wall = parts_.loop.clock().wall();
  std::string row;
  for (const auto& [region, covered] : covered_) {
    const auto age = std::chrono::duration_cast<std::chrono::microseconds>(now - covered);
    put_fixed(row, static_cast<std::uint16_t>(region));
    put_fixed(row, wall - std::min(wall, static_cast<WallTime>(age.count())));
  }
  engine::Batch batch;
  batch.put(clocks_table, lag_row_key(parts_.home.state().parts.loop), std::move(row));
  saved_ = co_await committed(parts_.db, std::move(batch), engine::Durability::os);
}

RegionLags RegionLagMeter::lags() const {
  const auto lags = published_.read();
  return lags.get() != nullptr ? *lags : RegionLags();
}

}  // namespace ouro::kv
