// Measures from which size on a value is cheaper in a value file than in a table file.
//
//   build/bench/value_threshold DIRECTORY [SIZE...]
//
// An encrypted database with four times its memory in data is used as a replica uses it: an
// overwrite reads the head first, and a quorum read takes one whole value and one head. Prints
// microseconds of CPU per operation, flushes and compactions included.
#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "base/keyring.hpp"
#include "base/random.hpp"
#include "engine/db.hpp"
#include "engine/encryption/encrypted_file_system.hpp"
#include "engine/partitioned_tables.hpp"
#include "engine/value_files.hpp"
#include "net/disk/posix_file_system.hpp"
#include "sim/lane.hpp"

#include <cstdio>
#include <ctime>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::bench {
namespace {

constexpr std::size_t head_bytes = 64;
constexpr std::size_t data_bytes = 64 << 20;

std::string key_of(std::uint64_t number) {
  const std::string name = "bucket/key" + std::to_string(number);
  std::string key;
  put_big64(key, hash64(name));
  return key + name;
}

template <class Operation>
double microseconds_each(std::size_t count, const Operation& operation) {
  const std::clock_t begin = std::clock();
  for (std::size_t i = 0; i < count; ++i) operation(i);
  return static_cast<double>(std::clock() - begin) * 1e6 / CLOCKS_PER_SEC /
         static_cast<double>(count);
}

engine::Options options_in(const std::string& directory) {
  engine::Options options;
  options.directory = directory;
  options.tables = {{.name = "data", .token_order = true}};
  options.tables[0].split = [](std::string_view, std::string_view) {
    return std::optional(engine::ValueSplit{"0123456789", head_bytes});
  };
  options.memory_bytes = data_bytes / 4;
  options.table_file_bytes = options.memtable_bytes = options.memory_bytes / 8;
  return options;
}

void measure(const std::string& directory, std::size_t size, bool separated) {
  SeededRandom random(1);
  net::PosixFileSystem disk;
  const auto keys =
      std::make_shared<const Keyring>(*Keyring::parse(key_file_entry(SecretKey::generate(random))));
  engine::EncryptedFileSystem files(disk, keys, random);
  sim::QueueLane lane;
  const auto opened = engine::Db::open(options_in(directory), files, {lane, lane, lane});
  check(opened.has_value());
  engine::Db& db = **opened;
  engine::enable_partitioned_tables(db);
  if (separated) engine::enable_value_files(db, 1);

  std::string pool;
  while (pool.size() < size + (4 << 20)) put_fixed(pool, random.next());
  const auto get = [&db](std::uint64_t number, ByteSlice body) {
    check(db.get(0, key_of(number), {.body = body}).has_value());
  };
  const auto put = [&](std::uint64_t number) {
    get(number, no_bytes);
    engine::Batch batch;
    batch.put(0, key_of(number),
              std::string(head_bytes, 'h').append(pool, random.below(4 << 20), size));
    check(db.commit_sync(std::move(batch), engine::Durability::memory).has_value());
    lane.run_all();
  };
  const std::size_t count = data_bytes / (head_bytes + size);
  const double fill = microseconds_each(count, put);
  const double overwrite = microseconds_each(count, [&](std::size_t) { put(random.below(count)); });
  const double read = microseconds_each(count / 2, [&](std::size_t) {
    get(random.below(count), {});
    get(random.below(count), no_bytes);
  });
  const auto rows = db.scan(0, {}, {.fill_cache = false});
  const double scan = microseconds_each(count, [&rows](std::size_t) { rows->next(); });
  std::printf("%6zu  %-6s %8.1f %9.1f %8.1f %8.2f\n", size, separated ? "value" : "table", fill,
              overwrite, read, scan);
}

}  // namespace
}  // namespace ouro::bench

int main(int count, char** arguments) {
  if (count < 2 || std::filesystem::exists(arguments[1])) {
    std::fputs("usage: value_threshold DIRECTORY [SIZE...]; the directory must not exist\n",
               stderr);
    return 2;
  }
  std::vector<std::string> sizes(arguments + 2, arguments + count);
  if (sizes.empty()) sizes = {"256", "512", "1024", "2048", "4096", "16384"};
  std::puts(" bytes  file       fill overwrite     read     scan");
  for (const std::string& size : sizes)
    for (const bool separated : {false, true}) {
      ouro::bench::measure(arguments[1], std::stoul(size), separated);
      std::filesystem::remove_all(arguments[1]);
    }
}
