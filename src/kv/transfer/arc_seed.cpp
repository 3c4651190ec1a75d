#include "kv/transfer/arc_seed.hpp"

#include "engine/maintenance.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/summary_rows.hpp"
#include "kv/storage/tables.hpp"
#include "kv/transfer/seed_loader.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration seed_commit_pause = std::chrono::milliseconds(20);
constexpr Duration seed_commit_time = std::chrono::seconds(10);

}  // namespace

Task<Status> ArcSeed::begin(DotSet clock) {
  auto work = [&db = parts_.db, range = arc_range(arc_)] {
    return engine::check_unused(db, data_table, range);
  };
  auto checking = on_lane<void>(parts_.lane, std::move(work));
  const Status unused = co_await std::move(checking);
  if (!unused) co_return unused;
  const auto is_in_range = [this](ArcId stored) { return overlap(stored, arc_); };
  if (std::ranges::any_of(parts_.home.state().stored_arcs(), is_in_range))
    co_return Error{ErrorCode::exists, "this node has a clock in the range of " + named(arc_)};
  clock_ = std::move(clock);
  indexes_ = parts_.home.state().indexes;
  quarantined_files_ = engine::maintenance(parts_.db).health().quarantined_files;
  loader_ = std::make_shared<SeedLoader>(parts_.db, arc_, clock_, indexes_);
  if (const Status calm = check_undisturbed(); !calm) co_return calm;
  co_return co_await parts_.home.streams().begin_drop(arc_);
}

Task<Status> ArcSeed::add(Chunk chunk) {
  const auto shared = std::make_shared<const Chunk>(std::move(chunk));
  std::size_t next = 0;
  do {
    // Once the arc is split, its parts are removed on this lane, and no install may follow that.
    if (const Status calm = check_undisturbed(); !calm) co_return calm;
    auto work = [loader = loader_, shared, next] { return loader->take(*shared, next); };
    auto loading = on_lane<LoadedPart>(parts_.lane, std::move(work));
    Result<LoadedPart> part = co_await std::move(loading);
    if (!part) co_return part.error();
    next = part->next;
    has_rests_ = has_rests_ || part->has_rests;
    parts_.home.streams().observe(part->newest);
    for (const std::string& key : part->record_gaps)
      parts_.home.state().parts.reader.archive().gaps().add(key, part->rows.emplace_back());
    for (engine::Batch& rows : part->rows) {
      const Status stored = co_await commit(std::move(rows));
      if (!stored) co_return stored;
    }
  } while (next < shared->entries.size());
  co_return Status();
}

Task<Status> ArcSeed::add_log(const StreamPart& page) {
  engine::Batch batch;
  for (const auto& [dot, key] : page.log) batch.put(changes_table, change_key(arc_, dot), key);
  add_summary(batch, arc_, page.log_summary);
  return commit(std::move(batch));
}

Task<Status> ArcSeed::finish() {
  if (const Status calm = check_undisturbed(); !calm) co_return calm;
  if (engine::maintenance(parts_.db).health().quarantined_files != quarantined_files_)
    co_return Error{ErrorCode::busy, "a corrupt file was replaced during the seed"};
  StreamMerger& streams = parts_.home.streams();
  const Status adopted = co_await streams.finish_seed(arc_, clock_, has_rests_);
  // The source has all of it, so no sync barrier needs to wait for this copy.
  if (adopted) streams.note_handed_over(arc_, epoch_);
  co_return adopted;
}

void ArcSeed::abandon() {
  if (loader_) parts_.lane.post([loader = std::move(loader_)] {});
}

Status ArcSeed::check_undisturbed() const {
  const HomeState& home = parts_.home.state();
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  if (arc_.bits != home.bits || view->changed_at(arc_.arc) > epoch_)
    return Error{ErrorCode::stale_epoch, "the arc has changed during its seed"};
  if (home.indexes != indexes_)
    return Error{ErrorCode::busy, "the indexes have changed during the seed"};
  return home.parts.reader.rebuilding().check(arc_);
}

// Not synced: the batch with the clock is, and it comes later in the engine's log.
Task<Status> ArcSeed::commit(engine::Batch batch) {
  const Instant deadline = parts_.clock.now() + seed_commit_time;
  while (true) {
    if (const Status calm = check_undisturbed(); !calm || batch.empty()) co_return calm;
    const Status stored = co_await committed(parts_.db, batch, engine::Durability::os);
    if (stored || stored.error().code != ErrorCode::busy || parts_.clock.now() >= deadline)
      co_return stored;
    co_await sleep_until(parts_.clock, parts_.clock.now() + seed_commit_pause);
  }
}

}  // namespace ouro::kv
