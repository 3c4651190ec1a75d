#include "node/upkeep/space_reclaimer.hpp"

#include "engine/maintenance.hpp"
#include "kv/storage/sweep_mark.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

constexpr Duration reclaim_tick = std::chrono::seconds(1);
/// Spreads the random reads of sampling over time.
constexpr Duration pause_between_files = std::chrono::milliseconds(20);
constexpr Duration log_trim_time = std::chrono::seconds(2);
constexpr Duration log_trim_poll = std::chrono::milliseconds(100);

}  // namespace

SpaceReclaimer::SpaceReclaimer(Parts parts)
    : Worker("space_reclaimer", parts.loop),
      parts_(std::move(parts)),
      policy_(parts_.memtable_bytes, parts_.loop.clock().now()) {}

void SpaceReclaimer::compact(std::vector<engine::Db*> databases, std::string error) {
  if (manual_.running) return;
  manual_ = {.running = true, .runs = manual_.runs + 1, .error = std::move(error)};
  manual_databases_ = std::move(databases);
  wake();
}

Task<WorkerStep> SpaceReclaimer::step() {
  api::CompactionStatus progress;
  if (manual_.running) {
    if (parts_.trim_logs) co_await trim_shard_logs();
    const ReclaimPass everything;
    for (engine::Db* const db : manual_databases_)
      if (!closing()) co_await run_pass(*db, everything, manual_);
    if (closing()) manual_.error = "the node is shutting down";
    manual_.running = false;
    progress = manual_;
  } else {
    const bool was_readable = swept_status_.has_value();
    const std::optional<ReclaimPass> pass = co_await plan();
    if (!pass && !manual_.running && was_readable && swept_status_)
      co_return WorkerStep::unchanged(reclaim_tick);
    if (pass) co_await run_pass(parts_.db, *pass, progress);
  }
  const Duration pause = manual_.running ? Duration() : reclaim_tick;
  if (!progress.error.empty()) co_return WorkerStep::failed(progress.error, pause);
  co_return WorkerStep::of(swept_status_, pause);
}

// The logs have copies of deleted values. That of a shard which is being written, or has a member
// down, never becomes empty.
Task<void> SpaceReclaimer::trim_shard_logs() {
  const Instant deadline = parts_.loop.clock().now() + log_trim_time;
  while (!closing() && parts_.loop.clock().now() < deadline) {
    const bool trimmed = co_await parts_.trim_logs();
    if (trimmed) co_return;
    co_await rest(log_trim_poll);
  }
}

Task<std::optional<ReclaimPass>> SpaceReclaimer::plan() {
  auto read = [&db = parts_.db, has_buckets = parts_.has_buckets] {
    return has_buckets ? kv::swept_up_to(db) : Result<std::uint64_t>(0u);
  };
  auto reading = on_lane<std::uint64_t>(parts_.lane, read);
  const Result<std::uint64_t> swept = co_await std::move(reading);
  swept_status_ = swept ? Status() : Status(swept.error());
  engine::Maintenance& maintenance = engine::maintenance(parts_.db);
  const engine::WriteState writes = maintenance.health().writes;
  if (writes == engine::WriteState::failed) co_return std::nullopt;
  const engine::Stats stats = parts_.db.stats();
  ReclaimSignals signals{parts_.loop.clock().now(), stats.last_sequence, stats.log_bytes,
                         stats.memtable_bytes};
  signals.disk_full =
      writes != engine::WriteState::accepting ||
      (parts_.neighbor != nullptr &&
       engine::maintenance(*parts_.neighbor).health().writes == engine::WriteState::disk_full);
  signals.slow_scans = maintenance.take_scan_cleanup_request();
  if (swept) {
    signals.bucket_swept = swept_.has_value() && *swept_ != *swept;
    swept_ = *swept;
  }
  co_return policy_.next(signals);
}

// An error does not end the pass: on a full disk the next file may be the one that makes room.
Task<void> SpaceReclaimer::run_pass(engine::Db& db, ReclaimPass pass,
                                    api::CompactionStatus& progress) {
  if (pass.flush) {
    auto flush = [&db] { return db.flush_sync(); };
    auto flushing = on_lane<void>(parts_.lane, flush);
    const Status flushed = co_await std::move(flushing);
    if (!flushed) progress.error = flushed.error().message;
  }
  engine::Maintenance& maintenance = engine::maintenance(db);
  const std::vector<std::uint64_t> files = maintenance.table_files();
  progress.files += files.size();
  std::uint64_t cost = 0;
  for (const std::uint64_t file : files) {
    if (closing()) co_return;
    const engine::ReclaimOptions options{pass.garbage_permille, pass.garbage_bytes,
                                         parts_.loop.random().next()};
    auto work = [&maintenance, file, options] { return maintenance.reclaim(file, options); };
    auto reclaiming = on_lane<engine::Reclaimed>(parts_.lane, work);
    const Result<engine::Reclaimed> reclaimed = co_await std::move(reclaiming);
    ++progress.files_done;
    note_activity();
    if (!reclaimed) {
      progress.error = reclaimed.error().message;
      continue;
    }
    cost += reclaimed->sampling_cost;
    progress.freed_bytes += reclaimed->freed_bytes;
    if (reclaimed->sampling_cost > 0) co_await rest(pause_between_files);
  }
  if (const engine::Health health = maintenance.health(); !health.damaged.empty())
    progress.error = health.damaged.front().path + " is corrupt and was skipped; see `ouro doctor`";
  if (&db != &parts_.db) co_return;
  policy_.finished(parts_.loop.clock().now(), cost, progress.freed_bytes > 0);
  if (!progress.error.empty()) policy_.failed();
  if (progress.freed_bytes > 0)
    spdlog::debug("msg=\"disk space reclaimed\" bytes={}", progress.freed_bytes);
}

}  // namespace ouro::node
