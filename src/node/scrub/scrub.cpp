#include "node/scrub/scrub.hpp"

#include "runtime/coroutine.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace ouro::node {
namespace {

/// How often the schedule is checked and the position is stored.
constexpr Duration scrub_tick = std::chrono::minutes(1);
/// As ScrubRecord::unchecked_since, makes a round due at once.
constexpr WallTime long_ago = 1;

}  // namespace

Scrub::Scrub(Parts parts)
    : Worker(parts.name, parts.loop, parts.times.after_startup), parts_(std::move(parts)) {
  load();
}

Task<void> Scrub::close() {
  if (running()) store();
  return Worker::close();
}

void Scrub::load() {
  const auto row = parts_.db.get(parts_.table, parts_.name);
  Result<ScrubRecord> loaded = ScrubRecord();
  if (!row) loaded = row.error();
  if (row && *row) loaded = decode_scrub_record((*row)->view());
  if (loaded)
    record_ = stored_ = *loaded;
  else
    spdlog::warn(R"(msg="the scrub's schedule was reset" worker={} why={:?})", parts_.name,
                 loaded.error().message);
  // What a round has found is known only in memory, so it must be found again.
  if (record_.unchecked_since == 0 && (record_.started == 0 || record_.findings > 0))
    record_.unchecked_since = parts_.loop.clock().wall();
}

// Does not wait, so that a full disk blocks neither the scrub nor its commands. A commit that fails
// after it was queued fails the database, which the node reports.
void Scrub::store() {
  store_due_ = parts_.loop.clock().now() + scrub_tick;
  store_status_ = Status();
  ScrubRecord row = record_;
  // Only the next run has to find the damage again, so the schedule in memory stays as it is.
  if (parts_.target.is_damaged()) row.unchecked_since = long_ago;
  if (row == stored_) return;
  engine::Batch batch;
  batch.put(parts_.table, parts_.name, encode_scrub_record(row));
  store_status_ = parts_.db.commit(std::move(batch), engine::Durability::disk,
                                   [](const Result<engine::Sequence>&) {});
  if (store_status_) stored_ = row;
}

void Scrub::begin_round(bool manual) {
  ++round_;
  record_.begin_round(parts_.loop.clock().wall(), manual);
  store();
  spdlog::info(R"(msg="scrub started" worker={})", parts_.name);
}

void Scrub::start_round() {
  if (!parts_.target.enabled()) return;
  begin_round(true);
  wake();
}

void Scrub::set_paused(bool paused) {
  record_.paused = paused;
  store();
  wake();
}

void Scrub::set_period(Duration period) {
  parts_.times.period = period;
  wake();
}

api::ScrubStatus Scrub::status() const {
  api::ScrubStatus result{.last_started = record_.started,
                          .last_finished = record_.finished,
                          .findings = record_.findings,
                          .skipped = record_.skipped};
  if (!parts_.target.enabled())
    result.state = "disabled";
  else if (record_.paused)
    result.state = "paused";
  else if (record_.running)
    result.state = "running";
  else if (const std::optional<WallTime> due = record_.next_start(parts_.times))
    result.next_start = std::max(*due, parts_.loop.clock().wall());
  return result;
}

Task<WorkerStep> Scrub::step() {
  WorkerStep result = co_await advance();
  if (!record_.running || closing() || parts_.loop.clock().now() >= store_due_) store();
  if (!store_status_) co_return WorkerStep::of(store_status_, *result.pause);
  co_return result;
}

Task<WorkerStep> Scrub::advance() {
  if (record_.paused || !parts_.target.enabled()) {
    if (record_.running) parts_.target.suspend();
    const char* const reason = record_.paused ? "until ouro scrub resume" : "by a setting";
    co_return WorkerStep::paused(reason, scrub_tick);
  }
  if (!record_.running) {
    const WallTime now = parts_.loop.clock().wall();
    record_.clamp(now);
    const std::optional<WallTime> due = record_.next_start(parts_.times);
    if (!due) co_return WorkerStep::idle(scrub_tick);
    if (now < *due)
      co_return WorkerStep::idle(
          std::min<Duration>(scrub_tick, std::chrono::microseconds(*due - now)));
    begin_round(false);
  }
  const unsigned round = round_;
  const kv::ScrubPiece piece = co_await parts_.target.advance(record_.position, record_.manual);
  if (round != round_ || closing()) co_return WorkerStep::progress();
  record_.apply(piece, parts_.loop.clock().wall());
  if (piece.round_complete)
    spdlog::info(R"(msg="scrub finished" worker={} findings={} skipped={})", parts_.name,
                 record_.findings, record_.skipped);
  if (!piece.error.empty()) co_return WorkerStep::failed(piece.error, piece.pause);
  co_return WorkerStep::progress(piece.pause);
}

}  // namespace ouro::node
