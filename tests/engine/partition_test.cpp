// Indexes and filters that are loaded on demand, evicted, and damaged while they are not in memory.
#include "engine/borrowed_memory.hpp"
#include "engine/maintenance.hpp"
#include "engine/offline/repair.hpp"
#include "engine/table/readable_entries.hpp"
#include "tests/engine/db_fixture.hpp"
#include "tests/engine/table_fixture.hpp"

#include <atomic>
#include <set>
#include <thread>

namespace ouro::engine::partition_test {
namespace {

std::string key_of(std::size_t i) { return std::to_string(1'000'000 + i); }

std::vector<Item> numbered(std::size_t count) {
  std::vector<Item> items;
  items.reserve(count);
  for (std::size_t i = 0; i < count; ++i) items.push_back(put(key_of(i), 1, key_of(i)));
  return items;
}

bool finds(const TableReader& table, std::size_t i, ReadMode mode = ReadMode::blocking) {
  const std::string key = key_of(i);
  Found found;
  return table.get(PointRead(key, 1, mode), found) && found.value.view() == key;
}

PartitionMap map_of(std::string_view file) {
  const TableHeader header = decode_table_header(file.substr(0, table_header_size)).value();
  const Footer footer = decode_footer(file.substr(file.size() - table_footer_size),
                                      table_seed(header.database_id, header.number))
                            .value();
  if (footer.version == table_format_version) return PartitionMap::single(footer).value();
  return PartitionMap::decode(
             file.substr(footer.index.offset, footer.index.size - block_trailer_size),
             footer.filter)
      .value();
}

Options large_files() {
  Options options = small_options();
  options.table_file_bytes = 32 << 10;
  return options;
}

void fill(TestDb& db, std::size_t count) {
  Batch batch;
  for (std::size_t i = 0; i < count; ++i) batch.put(0, key_of(i), key_of(i));
  const auto committed = db->commit_sync(std::move(batch), Durability::disk);
  REQUIRE(committed);
  REQUIRE(db->compact_sync());
  db.lane.run_all();
}

std::set<std::uint32_t> versions(TestDb& db, const sim::FileSystem& files) {
  std::set<std::uint32_t> found;
  for (const std::uint64_t number : maintenance(*db).table_files())
    found.insert(
        decode_table_header(files.bytes(table_path("db", number)).substr(0, table_header_size))
            .value()
            .version);
  return found;
}

TEST_CASE("files are partitioned only once that is enabled", "[partitions]") {
  sim::FileSystem files;
  TestDb db(files);
  REQUIRE(db.open());
  fill(db, 100);
  CHECK(versions(db, files) == std::set{table_format_version});
  enable_partitioned_tables(*db);
  REQUIRE(db.put(0, "new", "value"));
  REQUIRE(db->flush_sync());
  REQUIRE(db.reopen());
  CHECK(versions(db, files) == std::set{table_format_version, partitioned_format_version});
  CHECK(db.content(0).size() == 101);
}

TEST_CASE("a cached read loads no index and no filter, even from the page cache", "[partitions]") {
  const auto format = each_table_format();
  Tables tables(small_options());
  const auto table = tables.table(numbered(500));
  CHECK(tables.store.partitions.usage().bytes == 0);
  const std::string key = key_of(7);
  for (const bool with_filter : {false, true}) {
    if (with_filter) REQUIRE(table->may_contain(key, hash64(key)));
    const std::uint64_t operations = tables.files.operations();
    Found found;
    CHECK(code_of(table->get(PointRead(key, 1, ReadMode::cached), found)) ==
          ErrorCode::would_block);
    const auto iterator = table->iterator({.mode = ReadMode::cached});
    iterator->seek(key, 1);
    CHECK(code_of(iterator->status()) == ErrorCode::would_block);
    CHECK(tables.files.operations() == operations);
  }
  CHECK(finds(*table, 7));
  CHECK(finds(*table, 7, ReadMode::cached));
}

TEST_CASE("partitions and blocks share the budget, and a hot partition stays", "[partitions]") {
  const auto format = each_table_format();
  Tables tables(small_options());
  std::vector<TableFile> all(40);
  for (TableFile& table : all) table = tables.table(numbered(500));
  REQUIRE(finds(*all[0], 0));
  REQUIRE(finds(*all[0], 0));
  std::size_t reloads = 0;
  for (const TableFile& table : all)
    for (std::size_t i = 0; i < 500; i += 20) {
      REQUIRE(finds(*table, i));
      REQUIRE(tables.store.partitions.usage().bytes + tables.store.cache.usage().bytes <=
              tables.options.memory_bytes);
      if (finds(*all[0], 0, ReadMode::cached)) continue;
      REQUIRE(finds(*all[0], 0));
      ++reloads;
    }
  CHECK(tables.store.partitions.usage().evictions > 40);
  CHECK(reloads <= 2);  // CLOCK evicts the oldest when all have been used
  all.clear();
  CHECK(tables.store.partitions.usage().bytes == 0);
  CHECK(tables.store.cache.usage().blocks == 0);
}

TEST_CASE("an evicted partition is freed once no guard protects it", "[partitions]") {
  BlockCache blocks(1 << 20);
  PartitionCache cache(blocks);
  PartitionSlot slot{nullptr};
  const std::weak_ptr<const CachedPartition> partition =
      cache.insert(slot, std::make_shared<FilterPartition>(std::nullopt));
  PartitionCache::Guard guard(cache);
  REQUIRE(guard.find<FilterPartition>(slot) != nullptr);
  cache.set_budget(0);
  CHECK(guard.peek<FilterPartition>(slot) == nullptr);
  CHECK(!partition.expired());
  guard.release();
  cache.set_budget(0);
  CHECK(partition.expired());
}

TEST_CASE("threads read correctly while they evict each other's partitions",
          "[partitions][stress]") {
  const PartitionedTestTables partitioned;
  Options options = small_options();
  options.memory_bytes = 8000;
  Tables tables(options);
  const auto table = tables.table(numbered(500));
  std::atomic<unsigned> wrong{0};
  std::vector<std::thread> threads(4);
  for (std::size_t seed = 0; seed < threads.size(); ++seed)
    threads[seed] = std::thread([&, seed] {
      SeededRandom random(seed);
      for (int i = 0; i < 5000; ++i)
        if (!finds(*table, random.below(500))) ++wrong;
    });
  for (std::thread& thread : threads) thread.join();
  CHECK(wrong == 0);
  CHECK(tables.store.partitions.usage().evictions > 1000);
}

TEST_CASE("a start loads a bounded part of the indexes and filters", "[partitions]") {
  sim::FileSystem files;
  Options options = large_files();
  options.memory_bytes = 64 << 20;
  options.filter_bits_per_key = 1600;  // 4 MB of filters
  TestDb db(files, options);
  REQUIRE(db.open());
  SECTION("unpartitioned") {}
  SECTION("partitioned") { enable_partitioned_tables(*db); }
  fill(db, 20'000);
  CHECK(index_memory(*db).cached_bytes > 4'000'000);
  REQUIRE(db.reopen());
  CHECK(index_memory(*db).cached_bytes + index_memory(*db).pinned_bytes < 1'300'000);
  CHECK(db.get(0, key_of(19'999)) == key_of(19'999));
}

TEST_CASE("borrowed memory enlarges the cache until it is returned", "[partitions]") {
  sim::FileSystem files;
  TestDb db(files, large_files());
  REQUIRE(db.open());
  const std::size_t own = index_memory(*db).capacity_bytes;
  borrow_memory(*db, 64 << 20);
  CHECK(index_memory(*db).capacity_bytes > own + (32 << 20));
  borrow_memory(*db, 0);
  CHECK(index_memory(*db).capacity_bytes == own);
}

TEST_CASE("partitioned files need a fraction of the cache that others need", "[partitions]") {
  sim::FileSystem files;
  Options options = large_files();
  options.memory_bytes = 64 << 20;
  TestDb db(files, options);
  REQUIRE(db.open());
  CHECK(index_memory(*db).needed_bytes == 0);
  fill(db, 20'000);
  const IndexMemory whole = index_memory(*db);
  CHECK(whole.needed_bytes > whole.cached_bytes / 2);
  CHECK(whole.needed_bytes < whole.cached_bytes * 2);
  enable_partitioned_tables(*db);
  fill(db, 20'000);
  CHECK(index_memory(*db).needed_bytes > 0);
  CHECK(index_memory(*db).needed_bytes < whole.needed_bytes / 4);
}

TEST_CASE("unpartitioned files that are loaded again and again are rewritten", "[partitions]") {
  sim::FileSystem files;
  TestDb db(files, large_files());
  REQUIRE(db.open());
  fill(db, 20'000);
  const auto reclaim_all = [&] {
    for (const std::uint64_t number : maintenance(*db).table_files())
      REQUIRE(maintenance(*db).reclaim(number, {.garbage_permille = 500}));
  };
  SeededRandom random(1);
  for (int i = 0; i < 1000; ++i) {
    const std::string key = key_of(random.below(20'000));
    REQUIRE(db.get(0, key) == key);
    REQUIRE(index_memory(*db).cached_bytes + index_memory(*db).pinned_bytes <
            db.options().memory_bytes);
  }
  reclaim_all();
  CHECK(versions(db, files) == std::set{table_format_version});
  enable_partitioned_tables(*db, 500);
  reclaim_all();
  CHECK(versions(db, files) == std::set{partitioned_format_version});
  CHECK(db.content(0).size() == 20'000);
}

TEST_CASE("an unreadable filter denies no key", "[partitions]") {
  const auto format = each_table_format();
  Tables tables(small_options());
  const auto table = tables.table(numbered(500));
  tables.files.fail_operation(tables.files.operations(), ErrorCode::io);
  CHECK(table->may_contain(key_of(0), hash64(key_of(0))));
  tables.files.flip(table->path(), map_of(tables.files.bytes(table->path())).filter(0).offset + 9);
  const auto corrupt = tables.open(table->meta());
  for (std::size_t i = 0; i < 500; ++i) REQUIRE(finds(*corrupt, i));
  CHECK(corrupt->is_damaged());
}

TEST_CASE("a corrupt index loses its partition only", "[partitions]") {
  const PartitionedTestTables partitioned;
  sim::FileSystem files;
  Options options = large_files();
  options.memory_bytes = 0;
  TestDb db(files, options);
  REQUIRE(db.open());
  fill(db, 500);
  const std::uint64_t number = maintenance(*db).table_files().at(0);
  const std::string path = table_path("db", number);
  files.flip(path, map_of(files.bytes(path)).index(3).offset);
  REQUIRE(db.reopen());
  Content readable;
  for (std::size_t i = 0; i < 500; ++i)
    if (db->get(0, key_of(i))) readable[key_of(i)] = key_of(i);
  CHECK((readable.size() > 450 && readable.size() < 500));
  CHECK(maintenance(*db).health().damaged.size() == 1);
  CHECK(db->scrub(SIZE_MAX).damage.size() == 1);

  SECTION("in quarantine") {
    const auto damage = maintenance(*db).assess(number);
    REQUIRE((damage && damage->lost));
    for (std::size_t i = 0; i < 500; ++i)
      if (!readable.contains(key_of(i)))
        REQUIRE((damage->lost->start <= key_of(i) && key_of(i) < damage->lost->end));
    REQUIRE(maintenance(*db).quarantine(*damage, false));
  }
  SECTION("in an offline repair") {
    db.close();
    REQUIRE(repair(files, "db"));
    REQUIRE(db.open());
  }
  CHECK(db.content(0) == readable);
  CHECK(db->verify()->damage.empty());
}

TEST_CASE("a corrupt index of an unpartitioned file loses nothing while it is cached",
          "[partitions]") {
  Tables tables(small_options());
  const auto table = tables.table(numbered(500));
  REQUIRE(finds(*table, 0));
  tables.files.flip(table->path(), map_of(tables.files.bytes(table->path())).index(0).offset);
  ReadableEntries cached(table), uncached(tables.open(table->meta()));
  CHECK(read_all(cached).size() == 500);
  CHECK(read_all(uncached).empty());
  CHECK(uncached.lost().value().start == key_of(0));
  CHECK(uncached.lost().value().end > key_of(499));
}

}  // namespace
}  // namespace ouro::engine::partition_test
