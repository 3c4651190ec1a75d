#include "kv/maintenance/index_builder.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "kv/flow/committed.hpp"
#include "kv/flow/in_pieces.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/oversized_keys.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/deadline.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

/// How often an idle builder looks for a new view.
constexpr Duration view_poll = std::chrono::milliseconds(200);
constexpr Duration pause_after_error = std::chrono::milliseconds(500);
/// How long a caller of built_shares() waits for a build, so that a small one is seen complete.
constexpr Duration small_build_time = std::chrono::milliseconds(100);
constexpr Duration step_poll = std::chrono::milliseconds(5);

/// Together with small_build_time, less than the time for which a node waits for its peers'
/// reports.
constexpr Duration oversized_search_time = std::chrono::milliseconds(300);

Result<IndexBuilder::Shares> with_oversized_keys(engine::Db& db,
                                                 const std::vector<LocalIndex>& indexes,
                                                 IndexBuilder::Shares shares, WallTime now) {
  for (const LocalIndex& index : indexes) {
    const IndexSchema schema(index.definition, index.generation);
    Result<std::vector<std::string>> keys = first_oversized_keys(
        db, {schema, index.bucket, schema.oversized_prefix(), now}, oversized_keys_listed);
    if (!keys) return keys.error();
    shares[index.definition.id].oversized = *std::move(keys);
  }
  return shares;
}

bool is_indexed_by_shards(const cluster::View& view, const std::string& bucket) {
  return view.bucket(bucket).conflicts == cluster::Conflicts::strong;
}

bool is_obsolete(const LocalIndex& index, const cluster::View& view) {
  const bool declared = std::ranges::count(view.indexes(index.bucket), index.definition.id,
                                           &cluster::IndexDefinition::id) > 0;
  return view.epoch() >= index.since &&
         (!declared || view.bucket(index.bucket).generation != index.generation);
}

}  // namespace

IndexBuilder::IndexBuilder(Parts parts) : Worker("index_builder", parts.loop), parts_(parts) {}

template <class T>
Task<T> IndexBuilder::on_own_loop(Task<T> task) {
  return on_executor(parts_.loop.executor(), std::move(task));
}

Task<IndexBuilder::Shares> IndexBuilder::built_shares(std::string bucket) {
  return on_own_loop(shares_of(std::move(bucket)));
}

Task<bool> IndexBuilder::is_built(TokenRange tokens) { return on_own_loop(covers(tokens)); }

Task<Status> IndexBuilder::suspend(Loss loss) { return on_own_loop(stop_and_invalidate(loss)); }

Task<void> IndexBuilder::resume() { return on_own_loop(continue_building()); }

Task<IndexBuilder::Shares> IndexBuilder::shares_of(std::string bucket) {
  Clock& clock = parts_.loop.clock();
  const Instant until = clock.now() + small_build_time;
  if (adopted_ != parts_.metadata.view()) wake();
  while (has_work() && !closing() && clock.now() < until)
    co_await sleep_until(clock, clock.now() + step_poll);

  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  Shares shares;
  std::vector<LocalIndex> complete;
  for (const LocalIndex& index : indexes_) {
    if (!bucket.empty() && index.bucket != bucket) continue;
    if (index.generation != view->bucket(index.bucket).generation) continue;
    const bool usable = index.progress.done() && key_index_.done();
    shares[index.definition.id].built =
        usable ? 1 : std::min(0.99, 1 - index.progress.unbuilt.share());
    if (usable) complete.push_back(index);
  }
  if (complete.empty()) co_return shares;
  auto work = [&db = parts_.db, complete = std::move(complete), shares, now = clock.wall()] {
    return with_oversized_keys(db, complete, shares, now);
  };
  const Deadline deadline{&clock, clock.now() + oversized_search_time};
  auto reading = on_lane<Shares>(parts_.lane, searches_, deadline, std::move(work));
  const Result<Shares> detailed = co_await std::move(reading);
  // A slow or failing disk is reported elsewhere, and must not make a built index look unbuilt.
  co_return detailed ? *detailed : shares;
}

Task<bool> IndexBuilder::covers(TokenRange tokens) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  for (const auto& [bucket, indexes] : view->parts().indexes) {
    if (is_indexed_by_shards(*view, bucket)) continue;
    for (const cluster::IndexDefinition& declared : indexes) {
      const LocalIndex* const index = find(declared.id, view->bucket(bucket).generation);
      if (index == nullptr || index->progress.unbuilt.overlaps(tokens)) co_return false;
    }
  }
  co_return true;
}

Task<Status> IndexBuilder::stop_and_invalidate(Loss loss) {
  check(!suspended_);
  suspended_ = true;
  Clock& clock = parts_.loop.clock();
  while (working_) co_await sleep_until(clock, clock.now() + step_poll);
  Status done;
  if (!loaded_) done = co_await load();
  if (done) done = co_await invalidate(loss);
  suspended_ = done.has_value();
  co_return done;
}

Task<void> IndexBuilder::continue_building() {
  check(suspended_);
  suspended_ = false;
  has_garbage_ = true;  // the loss may have uncovered removed rows
  wake();
  co_return;
}

const LocalIndex* IndexBuilder::find(std::uint64_t id, std::uint64_t generation) const {
  const auto at = std::ranges::find_if(indexes_, [=](const LocalIndex& index) {
    return index.definition.id == id && index.generation == generation;
  });
  return at == indexes_.end() ? nullptr : &*at;
}

bool IndexBuilder::has_work() const {
  const auto is_building = [](const LocalIndex& index) { return !index.progress.done(); };
  return !loaded_ || has_garbage_ || adopted_ != parts_.metadata.view() || !key_index_.done() ||
         std::ranges::any_of(indexes_, is_building);
}

Task<WorkerStep> IndexBuilder::step() {
  if (suspended_) co_return WorkerStep::waiting("corrupt data is being discarded", view_poll);
  if (!has_work()) co_return WorkerStep::idle(view_poll);
  working_ = true;
  const Result<std::size_t> cost = co_await advance();
  working_ = false;
  if (!cost) co_return WorkerStep::of(cost.error(), pause_after_error);
  if (*cost > 0 && !closing()) co_await admit_in_pieces(parts_.governor, *cost);
  co_return WorkerStep::progress();
}

/// Returns the bytes that it has cost.
Task<Result<std::size_t>> IndexBuilder::advance() {
  if (!loaded_) {
    const Status loaded = co_await load();
    if (!loaded) co_return loaded.error();
  }
  const Status adopted = co_await adopt_view();
  Status discarded;
  if (has_garbage_) {
    auto work = [&db = parts_.db] { return discard_dropped_indexes(db); };
    auto discarding = on_lane<void>(parts_.lane, std::move(work));
    discarded = co_await std::move(discarding);
    has_garbage_ = !discarded;
  }
  const Result<std::size_t> cost = co_await build_piece();
  if (!cost || *cost > 0) co_return cost;
  if (!adopted) co_return adopted.error();
  if (!discarded) co_return discarded.error();
  co_return cost;
}

Task<Status> IndexBuilder::load() {
  using Stored = std::pair<std::vector<LocalIndex>, bool>;
  auto work = [&db = parts_.db]() -> Result<Stored> {
    Result<std::vector<LocalIndex>> indexes = read_local_indexes(db);
    if (!indexes) return indexes.error();
    const Result<bool> indexed = is_indexed(db);
    if (!indexed) return indexed.error();
    return Stored(*std::move(indexes), *indexed);
  };
  auto reading = on_lane<Stored>(parts_.lane, std::move(work));
  Result<Stored> stored = co_await std::move(reading);
  if (!stored) co_return stored.error();
  indexes_ = std::move(stored->first);
  if (!stored->second) {
    // forget_index() stands for the rows of all indexes.
    key_index_.invalidate(all_tokens);
    const Loss everything;
    const Status invalidated = co_await invalidate(everything);
    if (!invalidated) co_return invalidated;
  }
  co_await update_writers();
  loaded_ = true;
  co_return Status();
}

Task<Status> IndexBuilder::invalidate(Loss loss) {
  std::vector<LocalIndex> indexes = indexes_;
  engine::Batch batch;
  for (LocalIndex& index : indexes) {
    index.progress.invalidate(loss.tokens);
    put_local_index(batch, index);
  }
  if (loss.key_index) forget_index(batch);
  if (batch.empty()) co_return Status();
  const Status stored = co_await committed(parts_.db, std::move(batch), engine::Durability::disk);
  if (!stored) co_return stored;
  indexes_ = std::move(indexes);
  if (loss.key_index) key_index_.invalidate(all_tokens);
  co_return Status();
}

// The records change before the writers do. So a new index is unbuilt while writers still ignore
// it, and a dropped one is refused before they stop.
Task<Status> IndexBuilder::adopt_view() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  if (view == adopted_) co_return Status();
  engine::Batch batch;
  std::vector<LocalIndex> indexes;
  std::set<std::pair<std::uint64_t, std::uint64_t>> kept;  // id and generation
  for (const LocalIndex& index : indexes_) {
    if (is_obsolete(index, *view)) {
      remove_local_index(batch, index);
      continue;
    }
    indexes.push_back(index);
    kept.emplace(index.definition.id, index.generation);
  }
  for (const auto& [bucket, declared] : view->parts().indexes) {
    if (is_indexed_by_shards(*view, bucket)) continue;
    const std::uint64_t generation = view->bucket(bucket).generation;
    for (const cluster::IndexDefinition& definition : declared) {
      if (kept.contains({definition.id, generation})) continue;
      indexes.push_back({bucket, generation, definition, view->epoch(), {}});
      indexes.back().progress.invalidate(all_tokens);
      put_local_index(batch, indexes.back());
    }
  }
  if (!batch.empty()) {
    const Status stored = co_await committed(parts_.db, std::move(batch), engine::Durability::disk);
    if (!stored) co_return stored;
    has_garbage_ = has_garbage_ || kept.size() < indexes_.size();
    indexes_ = std::move(indexes);
    co_await update_writers();
  }
  adopted_ = view;
  co_return Status();
}

Task<void> IndexBuilder::update_writers() {
  std::shared_ptr<const IndexSet> indexes;
  if (!indexes_.empty()) indexes = std::make_shared<const IndexSet>(indexes_);
  for (std::size_t loop = 0; loop < parts_.homes.loop_count(); ++loop) {
    Task<void> following =
        parts_.homes.on_loop(loop, parts_.homes.home(loop).store->indexer().follow(indexes));
    co_await std::move(following);
  }
}

Task<Result<std::size_t>> IndexBuilder::build_piece() {
  BuildStep step;
  BuildProgress* progress = &key_index_;
  for (std::size_t tried = 0; progress->done() && tried < indexes_.size(); ++tried) {
    LocalIndex& index = indexes_[turn_++ % indexes_.size()];
    if (index.progress.done()) continue;
    step.index = index;
    progress = &index.progress;
  }
  if (progress->done()) co_return std::size_t{0};
  step.progress = *progress;
  const ring::Token token = Reader(progress->next()).big64();
  const ArcId arc{ring::arc_of(token, ring::arc_count_max), 0, ring::arc_count_max};
  IndexWriter& writer = parts_.homes.home(arc).store->indexer();
  Task<Result<BuildStep>> building =
      parts_.homes.at_home(arc, writer.build(parts_.lane, std::move(step), parts_.limits));
  Result<BuildStep> built = co_await std::move(building);
  if (!built) co_return built.error();
  *progress = std::move(built->progress);
  co_return built->cost;
}

}  // namespace ouro::kv
