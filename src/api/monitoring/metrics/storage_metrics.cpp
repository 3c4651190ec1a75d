#include "api/monitoring/metrics/metrics_parts.hpp"
#include "engine/maintenance.hpp"
#include "engine/partitioned_tables.hpp"

#include <string>
#include <utility>

namespace ouro::api {
namespace {

using engine::Stats;

struct Listed {
  const char* name;
  const char* help;
  std::uint64_t Stats::*value;
};
constexpr Listed gauges[] = {
    {"ouro_storage_memtable_bytes", "Size of the memtables that are not yet flushed.",
     &Stats::memtable_bytes},
    {"ouro_storage_table_bytes", "Total size of table files and value files.", &Stats::table_bytes},
    {"ouro_storage_table_files", "Number of table files.", &Stats::table_files},
    {"ouro_storage_value_files", "Number of value files.", &Stats::value_files},
    {"ouro_storage_value_bytes", "Total size of value files.", &Stats::value_bytes},
    {"ouro_storage_value_garbage_bytes", "Bytes in value files that no table file points to.",
     &Stats::value_garbage_bytes},
};
constexpr Listed counters[] = {
    {"ouro_storage_commits", "Write batches committed.", &Stats::commits},
    {"ouro_storage_commit_groups", "Group commits.", &Stats::commit_groups},
    {"ouro_storage_log_syncs", "Syncs of the write-ahead log.", &Stats::log_syncs},
    {"ouro_storage_log_bytes", "Bytes written to the write-ahead log.", &Stats::log_bytes},
    {"ouro_storage_flushes", "Memtable flushes.", &Stats::flushes},
    {"ouro_storage_compactions", "Compactions of table files.", &Stats::compactions},
    {"ouro_storage_compaction_read_bytes", "Bytes read by compactions.",
     &Stats::compaction_bytes_read},
    {"ouro_storage_compaction_written_bytes", "Bytes written by compactions.",
     &Stats::compaction_bytes_written},
    {"ouro_storage_cache_hits", "Block cache hits.", &Stats::cache_hits},
    {"ouro_storage_cache_misses", "Block cache misses.", &Stats::cache_misses},
    {"ouro_storage_filter_skips", "Table lookups avoided by a filter.", &Stats::filter_skips},
    {"ouro_storage_scrubbed_bytes", "Bytes checked for corruption by the scrubber.",
     &Stats::scrubbed_bytes},
    {"ouro_storage_damages", "Corrupt regions detected.", &Stats::scrub_damage},
};

void write_encryption(Exposition& out, const EncryptionStatus& status) {
  const bool enabled = !status.active_key.empty();
  out.gauge("ouro_encryption_enabled", "1 if new files are encrypted at rest.");
  out.sample(enabled ? 1 : 0);
  out.gauge("ouro_encryption_key_error", "1 if the latest reload of the master keys failed.");
  out.sample(status.key_error.empty() ? 0 : 1);
  out.gauge("ouro_encryption_bytes",
            "Size of the files under each master key, or `plain`, on a node that has keys.");
  if (status.keys.size() < 2) return;
  for (const KeyUsage& key : status.keys)
    out.sample(static_cast<double>(key.bytes),
               {{"key", key.id}, {"active", key.active ? "true" : "false"}});
}

void write_index_memory(Exposition& out, const std::vector<Instruments::Database>& databases) {
  const auto samples = [&](auto engine::IndexMemory::*value) {
    for (const Instruments::Database& database : databases)
      out.sample(static_cast<double>(engine::index_memory(database.db).*value),
                 {{"db", database.name}});
  };
  out.gauge("ouro_storage_index_cache_bytes", "Memory of the cached indexes and filters.");
  samples(&engine::IndexMemory::cached_bytes);
  out.counter("ouro_storage_index_cache_evictions",
              "Index and filter partitions that were dropped for lack of memory.");
  samples(&engine::IndexMemory::evictions);
}

}  // namespace

void write_storage(Exposition& out, const std::vector<Instruments::Database>& databases) {
  std::vector<Stats> all;
  for (const Instruments::Database& database : databases) all.push_back(database.db.stats());
  const auto samples = [&](std::uint64_t Stats::*value) {
    for (std::size_t i = 0; i < all.size(); ++i)
      out.sample(number(all[i].*value), {{"db", databases[i].name}});
  };
  for (const Listed& gauge : gauges) {
    out.gauge(gauge.name, gauge.help);
    samples(gauge.value);
  }
  for (const Listed& counter : counters) {
    out.counter(counter.name, counter.help);
    samples(counter.value);
  }
  write_index_memory(out, databases);
  out.gauge("ouro_storage_pressure_ratio",
            "Write pressure on the storage engine; writes are slowed above 0.5 and rejected at 1.");
  for (const Instruments::Database& database : databases)
    out.sample(database.db.pressure().permille / 1000.0, {{"db", database.name}});
}

void write_storage_health(Exposition& out, const std::vector<Instruments::Database>& databases,
                          const StorageReport& report) {
  using engine::Health;
  using engine::WriteState;
  std::vector<std::pair<std::string, Health>> all;
  for (const Instruments::Database& database : databases)
    all.emplace_back(database.name, engine::maintenance(database.db).health());
  const auto samples = [&](std::uint64_t Health::*value) {
    for (const auto& [db, health] : all) out.sample(number(health.*value), {{"db", db}});
  };
  out.gauge("ouro_storage_writes_blocked", "1 while the database rejects writes for this cause.");
  for (const auto& [db, health] : all) {
    const bool failed = health.writes == WriteState::failed;
    const bool full = !failed && health.cause && health.cause->code == ErrorCode::no_space;
    out.sample(full ? 1 : 0, {{"db", db}, {"cause", "disk_full"}});
    out.sample(health.cause && !failed && !full ? 1 : 0, {{"db", db}, {"cause", "open_files"}});
    out.sample(failed ? 1 : 0, {{"db", db}, {"cause", "failed"}});
  }
  out.counter("ouro_storage_suspensions",
              "Times that a full disk or file table interrupted a write.");
  samples(&Health::suspensions);
  out.counter("ouro_storage_reclaimed_bytes",
              "Freed by rewriting table files without their garbage.");
  samples(&Health::reclaimed_bytes);
  out.counter("ouro_storage_quarantined_files", "Corrupt table files that were replaced.");
  samples(&Health::quarantined_files);
  out.gauge("ouro_storage_corrupt_files", "Corrupt table files that are still in use.");
  for (const auto& [db, health] : all) out.sample(number(health.damaged.size()), {{"db", db}});
  out.gauge("ouro_storage_rebuilding_ratio",
            "Share of the ring that is being rebuilt from other replicas after corruption.");
  out.sample(report.rebuilding);
  write_encryption(out, report.encryption);
}

}  // namespace ouro::api
