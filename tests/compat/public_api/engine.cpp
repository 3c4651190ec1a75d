// The storage engine.
#include "tests/compat/public_api/program.hpp"

#include <ouro/engine.hpp>

#include <array>
#include <cstdint>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace public_api {
namespace {

// An implementation outside Ouro: a new pure virtual function would make it abstract.
class ForwardingLane final : public Lane {
 public:
  void post(Job job) override { thread_.post(std::move(job)); }

 private:
  net::ThreadLane thread_{"compact", net::LaneClass::bulk};
};

/// What a database runs on. It must outlive the database.
struct Host {
  net::PosixFileSystem files;
  net::ThreadLane commit{"commit", net::LaneClass::foreground};
  net::ThreadLane flush{"flush", net::LaneClass::urgent};
  ForwardingLane compaction;
  engine::Lanes lanes{commit, flush, std::vector<Lane*>{&compaction}};

  std::unique_ptr<engine::Db> open(const engine::Options& options) {
    return value_of(engine::Db::open(options, files, lanes));
  }
};

void write_and_read(engine::Db& db) {
  engine::Batch first;
  first.put(0, "a", "1");
  first.put(0, "b", "2");
  expect(first.count() == 2 && !first.empty() && first.size() >= 4);
  const engine::Sequence sequence = value_of(db.commit_sync(first, engine::Durability::disk));
  const std::shared_ptr<const engine::Snapshot> snapshot = db.snapshot();
  expect(snapshot->sequence() == sequence);

  engine::Batch second;
  second.remove(0, "a");
  std::promise<bool> committed;
  std::future<bool> outcome = committed.get_future();
  value_of(db.commit(std::move(second), engine::Durability::os,
                     [done = std::move(committed)](const Result<engine::Sequence>& result) mutable {
                       done.set_value(result.has_value());
                     }));
  expect(outcome.get() && !value_of(db.get(0, "a")).has_value());

  std::array<engine::Lookup, 1> lookups{{{0, "a", std::nullopt}}};
  value_of(db.get(lookups, {snapshot.get(), ReadMode::blocking, true}));
  expect(lookups[0].value.value_or(SharedBytes()).view() == "1");

  const std::unique_ptr<engine::Iterator> rows = db.scan(0, engine::Range{"a", "z"});
  std::string found;
  for (rows->seek_to_first(); rows->valid(); rows->next())
    found.append(rows->key()).append(rows->value());
  expect(found == "b2" && rows->status().has_value());
}

void use_bulk_operations(engine::Db& db, const std::string& directory) {
  value_of(db.flush_sync());
  value_of(db.compact_sync());
  value_of(db.checkpoint(directory + "/checkpoint"));
  const engine::RangeExport exported = value_of(db.export_range(0, {}, directory + "/export"));
  value_of(db.drop_range(0, {}));
  const engine::IngestReport ingested = value_of(db.ingest(1, directory + "/export"));
  expect(exported.entries == 1 && ingested.entries == 1);
  const engine::VerifyReport verified = value_of(db.verify());
  expect(verified.files > 0 && verified.damage.empty());
  const engine::ScrubProgress scrubbed = db.scrub(1024);
  expect(scrubbed.bytes > 0 && scrubbed.damage.empty());
  const engine::Pressure pressure = db.pressure();
  expect(pressure.permille < 1000);
  const engine::Stats stats = db.stats();
  expect(stats.commits >= 2 && stats.flushes > 0 && stats.table_files > 0);
}

void use_queued_commits(engine::Db& db) {
  engine::Batch batch;
  batch.reserve(16);
  batch.put(0, "k", "v");
  const auto committed = std::make_shared<std::promise<bool>>();
  const auto done = [committed](const auto& result) { committed->set_value(result.has_value()); };
  std::future<bool> outcome = committed->get_future();
  value_of(db.enqueue(std::move(batch), engine::Durability::memory, done));
  db.start_commits();
  expect(outcome.get());
}

void use_rows(const std::string& directory) {
  Host host;
  engine::Options options;
  options.directory = directory + "/rows";
  options.tables.resize(2);
  options.tables[0].name = "first";
  options.tables[1].name = "second";
  const std::unique_ptr<engine::Db> db = value_of(engine::Db::open(
      options, host.files, engine::Lanes(host.commit, host.flush, host.compaction)));
  write_and_read(*db);
  use_bulk_operations(*db, directory);
  use_queued_commits(*db);
}

void use_tables(engine::Db& db) {
  static_assert(engine::key_size_max >= 64 << 10 && engine::value_size_max >= 64 << 20 &&
                engine::batch_size_max >= 256 << 20);
  const std::array pieces{SharedBytes("xv").part(1), SharedBytes(nullptr, "w")};
  engine::Batch batch;
  batch.put(0, "k", pieces);
  value_of(batch.check(1));
  std::string encoded;
  batch.encode(encoded, std::array<engine::TableId, 1>{0});
  const engine::Sequence sequence = value_of(db.commit_sync(batch, engine::Durability::memory));
  const engine::Entry entry{
      .key = "k", .sequence = sequence, .kind = engine::EntryKind::put, .value = "vw"};
  expect(!encoded.empty() && entry.sequence > engine::ingested_sequence &&
         entry.kind != engine::EntryKind::remove);
  const auto rows = db.scan(0, {.start = "a", .end = ""},
                            {.snapshot = nullptr, .mode = ReadMode::cached, .fill_cache = false});
  rows->seek(entry.key);
  expect(rows->valid() && rows->value() == entry.value);
  value_of(db.flush_sync());
  const engine::Stats stats = db.stats();
  expect(stats.last_sequence == sequence && stats.table_bytes > 0 &&
         !stats.files_per_level.empty());
  expect(stats.memtable_bytes + stats.commit_groups + stats.log_syncs + stats.log_bytes +
             stats.compactions + stats.compaction_bytes_read + stats.compaction_bytes_written +
             stats.cache_hits + stats.cache_misses + stats.filter_skips + stats.scrubbed_bytes +
             stats.scrub_rounds >
         stats.scrub_damage);
  const engine::VerifyReport verified = value_of(db.verify());
  expect(verified.blocks > 0 && verified.entries > 0);
  [[maybe_unused]] const engine::RangeExport exported{.entries = 0, .bytes = 0, .files = 0};
  [[maybe_unused]] const engine::IngestReport ingested{.entries = 0, .bytes = 0, .files = 0};
  [[maybe_unused]] const engine::ScrubProgress progress{
      .bytes = 0, .round_complete = false, .damage = {}};
}

void use_maintenance(engine::Db& db) {
  engine::Maintenance& maintenance = engine::maintenance(db);
  maintenance.lend_memory(1 << 20);
  value_of(maintenance.resume());
  const std::uint64_t file = maintenance.table_files().at(0);
  const engine::Damage damage = value_of(maintenance.assess(file));
  expect(damage.file == file && damage.table == 0 && !damage.lost);
  const engine::Reclaimed reclaimed = value_of(
      maintenance.reclaim(file, {.garbage_permille = 1000, .garbage_bytes = 1 << 20, .seed = 1}));
  expect(reclaimed.freed_bytes == 0 && reclaimed.sampling_cost < 1 << 30);
  expect(!maintenance.take_scan_cleanup_request());
  value_of(maintenance.quarantine(damage, false));
  value_of(maintenance.renew_logs());
  const engine::Health health = engine::maintenance(std::as_const(db)).health();
  using enum engine::WriteState;
  for (const engine::WriteState other : {disk_full, suspended, failed}) expect(other != accepting);
  expect(health.writes == accepting && !health.cause &&
         health.suspensions + health.reclaimed_bytes == 0);
  expect(health.quarantined_files == 1 && health.damaged.empty());
  [[maybe_unused]] const engine::DamagedFile damaged{.number = file,
                                                     .path = engine::quarantine_directory};
  maintenance.stop_resuming();
  expect(value_of(db.get(0, "k")).value().view() == "vw");
}

void use_options(const std::string& directory) {
  Host host;
  net::ThreadLane idle("compact", net::LaneClass::bulk);
  expect(net::lane_class("merge") == net::LaneClass::urgent);
  expect(net::lane_class("flush") == net::LaneClass::background);
  const engine::TableSpec table{
      .name = "notes",
      .token_order = false,
      .may_drop = [](std::string_view, std::string_view) { return false; },
      .may_forget = [](std::string_view) { return true; }};
  const engine::Options options{.directory = directory,
                                .identity = 1,
                                .tables = {table},
                                .memtable_bytes = 1 << 20,
                                .memtables_max = 4,
                                .block_bytes = 4096,
                                .memory_bytes = 16 << 20,
                                .table_file_bytes = 1 << 20,
                                .wal_segment_bytes = 1 << 20,
                                .manifest_bytes = 1 << 20,
                                .commit_group_bytes = 1 << 20,
                                .filter_bits_per_key = 10,
                                .level0_runs_max = 8,
                                .level0_runs_stop = 24,
                                .level_ratio = 3,
                                .merge_width = 12,
                                .compress = true};
  expect(&host.lanes.commit == &host.commit && &host.lanes.flush == &host.flush &&
         host.lanes.compaction.size() == 1);
  const std::unique_ptr<engine::Db> db = host.open(options);
  engine::maintenance(*db).manage(
      {.keep_queued_commits = true,
       .may_use_reserve = [](engine::TableId, std::string_view) { return false; },
       .idle_compaction = &idle});
  use_tables(*db);
  use_maintenance(*db);
}

void use_slices(engine::Db& db) {
  engine::enable_value_files(db, 100);
  engine::enable_value_dictionaries(db);
  const std::string value = "head" + std::string(1000, '.') + "tail";
  engine::Batch batch;
  batch.put(0, "key", value);
  value_of(db.commit_sync(std::move(batch), engine::Durability::disk));
  value_of(db.flush_sync());
  const engine::Stats stats = db.stats();
  expect(stats.value_files == 1 && stats.value_bytes > 0 && stats.value_garbage_bytes == 0);

  const auto read = [&db](ByteSlice body) {
    return std::string(value_of(db.get(0, "key", {.body = body, .bytes_max = 0})).value().view());
  };
  const ByteSlice tail{.offset = 0, .size = 4, .from_end = true};
  expect(read({}) == value && read(no_bytes) == "#head" && read(tail) == "#headtail");
  std::array<engine::Lookup, 2> lookups{{{.table = 0, .key = "key", .value = {}, .body = tail},
                                         {.table = 0, .key = "key", .value = {}, .body = {}}}};
  value_of(db.get(lookups, {.body = no_bytes}));
  expect(lookups[0].value.value().view() == "#headtail");
  expect(lookups[1].value.value().view() == "#head");
}

void use_value_files(const std::string& directory) {
  Host host;
  engine::Options options;
  options.directory = directory;
  engine::TableSpec& table = options.tables.emplace_back();
  table.name = "rows";
  table.shrink = [](std::string_view, std::string_view) { return std::optional<std::string>(); };
  table.split = [](std::string_view, std::string_view) {
    return std::optional(engine::ValueSplit{.summary = "#", .prefix_size = 4});
  };
  use_slices(*host.open(options));

  for (const auto& file : std::filesystem::directory_iterator(directory))
    if (file.path().extension() == ".sst")
      std::filesystem::resize_file(file.path(), file.file_size() - 1);
  expect(!engine::Db::open(options, host.files, host.lanes).has_value());
  options.open_damaged_files = true;
  expect(engine::maintenance(*host.open(options)).health().damaged.size() == 1);
}

}  // namespace

void use_engine(const std::string& directory) {
  use_rows(directory);
  use_options(directory + "/options");
  use_value_files(directory + "/values");
}

}  // namespace public_api
