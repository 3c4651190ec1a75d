#include "node/strong/strong_database.hpp"

#include "engine/maintenance.hpp"
#include "engine/offline/repair.hpp"
#include "strong/host/shard_format.hpp"

#include <spdlog/spdlog.h>

#include <utility>

namespace ouro::node {

StrongMemory plan_strong_memory(std::size_t memory_bytes) {
  return {memory_bytes / strong_engine_divisor, memory_bytes / 16};
}

void StrongDatabase::prepare(World& world) {
  if (upkeep_) return;
  commit_ = world.make_lane("strong-commit");
  flush_ = world.make_lane("flush-strong");
  compaction_ = world.make_lane("merge-strong");
  idle_compaction_ = world.make_lane("compact-strong");
  upkeep_ = world.make_lane("strong-upkeep");
}

Status StrongDatabase::open(FileSystem& files, const Options& options) {
  engine::Options wanted;
  wanted.directory = options.directory;
  wanted.identity = options.identity;
  wanted.tables = strong::shard_tables();
  wanted.memory_bytes = options.memory_bytes;
  wanted.memtable_bytes = options.memtable_bytes;
  wanted.open_damaged_files = true;
  const engine::Lanes lanes(*commit_, *flush_, *compaction_);
  auto opened = engine::Db::open(wanted, files, lanes);
  // A table file that the manifest names and that is missing is reported as not_found.
  if (!opened && (opened.error().code == ErrorCode::corruption ||
                  opened.error().code == ErrorCode::not_found)) {
    spdlog::error(
        "msg=\"database is corrupt; repairing it, then fetching its shards from other "
        "members\" directory={:?} cause={:?}",
        options.directory, opened.error().message);
    engine::RepairOptions repair;
    repair.tables = wanted.tables;
    if (const auto repaired = engine::repair(files, options.directory, repair); !repaired)
      return repaired.error();
    opened = engine::Db::open(wanted, files, lanes);
  }
  if (!opened) return opened.error();
  db_ = std::move(*opened);
  // The hosts count on every commit that was queued, and limit their use of the reserve.
  engine::maintenance(*db_).manage(
      {true, [](engine::TableId, std::string_view) { return true; }, idle_compaction_.get()});
  open_.store(db_.get());
  return {};
}

void StrongDatabase::shut() {
  upkeep_.reset();
  open_.store(nullptr);
  db_.reset();
  commit_.reset();
}

}  // namespace ouro::node
