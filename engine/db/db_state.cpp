#include "engine/db/db_state.hpp"

#include <algorithm>

namespace ouro::engine {
namespace {

constexpr std::size_t least_cache_share = 8;
/// About how much larger data is in a cache than on disk.
constexpr std::uint64_t cached_size_factor = 4;

}  // namespace

DbState::DbState(const DbConfig& config, const TableStore& store)
    : config_(config),
      store_(store),
      pages_(std::make_shared<PagePool>(
          config.options.memtable_bytes,
          [this] { config_.post(config_.lanes.flush, [this] { pages_->fill(); }); })),
      current_(
          [this] { config_.post(config_.lanes.flush, [this] { current_.free_disposed(); }); }) {}

std::uint64_t DbState::oldest_log() const {
  const auto present = read();
  return present->waiting.empty() ? present->active->first_log : present->waiting.back()->first_log;
}

void DbState::update(std::move_only_function<void(ReadState&)> change) {
  current_.update([&](ReadState& next) {
    change(next);
    std::size_t runs = 0;
    for (std::size_t table = 0; table < next.version->table_count(); ++table)
      runs = std::max(runs, next.version->level(static_cast<TableId>(table), 0).files.size());
    level0_runs_.store(runs, std::memory_order_relaxed);
    std::uint64_t largest = 0;
    GarbageBacklog::Bytes bytes;
    for (const TableFile& file : next.version->files()) {
      largest = std::max(largest, file->meta().size);
      bytes.live += file->meta().size;
      if (file->meta().level == 0)
        bytes.level0_bodies += size_with_values(file->meta()) - file->meta().size;
    }
    // Collecting a value file rewrites a table file too.
    std::uint64_t largest_values = 0;
    for (const auto& [number, values] : next.version->value_files()) {
      largest_values = std::max(largest_values, values.live);
      bytes.live += values.live;
      if (!values.file->is_damaged()) bytes.garbage += values.garbage();
    }
    garbage_pressure_.store(garbage_backlog_.update(bytes, config_.options),
                            std::memory_order_relaxed);
    largest_file_.store(largest + largest_values, std::memory_order_relaxed);
    share_memory(next);
    waiting_memtables_.store(next.waiting.size(), std::memory_order_relaxed);
  });
}

// The caches have what memtables, open files and the running merge leave.
void DbState::share_memory(const ReadState& next) {
  std::size_t taken = config_.options.memtable_bytes + pages_->bytes_max() + next.version->memory();
  for (const auto& generation : next.waiting) taken += generation->memtable->bytes();
  taken += lent_memory_.load() + merge_memory_.load() + load_memory_.load();
  const std::size_t budget = config_.options.memory_bytes + borrowed_memory_.load();
  const std::size_t caches = std::max(budget / least_cache_share, budget - std::min(budget, taken));
  // Every request needs heads, so values get what the table files cannot use, but at least their
  // share.
  std::uint64_t heads = 0, bodies = 0;
  for (const auto& [number, values] : next.version->value_files()) bodies += values.live;
  for (const TableFile& file : next.version->files()) heads += file->meta().size;
  const std::uint64_t spare = caches - std::min<std::uint64_t>(caches, cached_size_factor * heads);
  const std::uint64_t for_values =
      std::min(cached_size_factor * bodies,
               std::clamp<std::uint64_t>(spare, caches / least_cache_share, caches / 2));
  store_.value_cache.set_capacity(for_values);
  store_.partitions.set_budget(caches - for_values);
}

void DbState::lend_memory(std::size_t bytes) {
  lent_memory_.store(bytes);
  update([](ReadState&) {});
}

void DbState::borrow_memory(std::size_t bytes) {
  borrowed_memory_.store(bytes);
  update([](ReadState&) {});
}

void DbState::set_merge_memory(std::size_t bytes) {
  merge_memory_.store(bytes);
  update([](ReadState&) {});
}

void DbState::take_load_memory(std::size_t bytes) {
  load_memory_ += bytes;
  update([](ReadState&) {});
}

std::shared_ptr<Generation> DbState::new_generation(std::uint64_t first_log) const {
  const Options& options = config_.options;
  return std::make_shared<Generation>(
      std::make_shared<Memtable>(options.tables, options.memtable_bytes, pages_), first_log);
}

}  // namespace ouro::engine
