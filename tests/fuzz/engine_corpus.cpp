#include "tests/fuzz/engine_corpus.hpp"

#include "base/check.hpp"
#include "engine/common/file_names.hpp"
#include "engine/db.hpp"
#include "engine/table/block_format.hpp"
#include "engine/table/filter.hpp"
#include "engine/table/table_builder.hpp"
#include "engine/value/value_writer.hpp"
#include "engine/value_files.hpp"
#include "engine/wal/wal_reader.hpp"
#include "sim/file_system.hpp"
#include "sim/lane.hpp"
#include "tests/engine/test_keys.hpp"
#include "tests/fuzz/engine_log.hpp"

#include <optional>
#include <string_view>

namespace ouro::engine::fuzz {
namespace {

std::string key_of(int i) { return "key" + std::to_string(1000 + i * 7 % 500); }

// Writes, flushes, exports; the log of the last writes stays.
void live(sim::FileSystem& files) {
  sim::QueueLane lane;
  Options options;
  options.directory = "db";
  options.identity = 7;
  options.tables = {{.name = "data"}, {.name = "extra"}};
  options.block_bytes = 200;
  options.tables[0].split = [](std::string_view, std::string_view) {
    return std::optional(ValueSplit());
  };
  auto db = Db::open(options, files, {lane, lane, lane});
  ouro::check(db.has_value());
  enable_value_files(**db, 30);  // reached by the second flush
  for (int i = 0; i < 60; ++i) {
    Batch batch;
    batch.put(0, key_of(i), std::string(static_cast<std::size_t>(i), 'v'));
    batch.put(1, key_of(i), std::to_string(i));
    if (i % 5 == 0) batch.remove(0, key_of(i / 2));
    ouro::check((*db)->commit_sync(std::move(batch), Durability::disk).has_value());
    if (i == 20 || i == 40) ouro::check((*db)->flush_sync().has_value());
  }
  ouro::check((*db)->export_range(0, {}, "export").has_value());
  files.end_process();
}

void add_log(Corpus& corpus, sim::FileSystem& files, const std::string& path, LogKind kind,
             std::uint64_t number) {
  const std::string target = kind == LogKind::wal ? "engine_log" : "engine_manifest";
  corpus[target].emplace_back(files.bytes(path));
  auto log = LogReader::open(files, path, kind, number);
  ouro::check(log.has_value());
  std::string frames;
  while (const auto frame = log->next()) {
    frames += packed(*frame);
    if (kind == LogKind::manifest) corpus[target].emplace_back(frame->payload);
  }
  corpus[target].emplace_back(frames);
}

void add_tables(Corpus& corpus, std::size_t partition_bytes) {
  for (const bool compress : {false, true}) {
    sim::FileSystem files;
    ouro::check(files.create_directory("db").has_value());
    Options options;
    options.tables = {{.name = "data"}};
    options.block_bytes = 200;
    options.compress = compress;
    TableStore store(options, files, 0);
    store.directory = "db";
    store.partition_bytes = partition_bytes;
    auto builder = TableBuilder::create(store, {1, 0, 1});
    ouro::check(builder.has_value());
    BlockBuilder block;
    std::vector<std::uint64_t> hashes;
    for (int i = 0; i < 40; ++i) {
      const std::string key = (i % 3 == 0 ? "samepref" : "k") + std::to_string(1000 + i);
      hashes.push_back(hash64(key));
    }
    for (int i = 0; i < 40; ++i) {
      const std::string key = (i < 20 ? "k" : "samepref") + std::to_string(1000 + i);
      const std::string value(static_cast<std::size_t>(i * 3), 'v');
      const Entry entry{key, static_cast<Sequence>(100 - i),
                        i % 6 == 0 ? EntryKind::remove : EntryKind::put,
                        i % 6 == 0 ? std::string_view() : std::string_view(value)};
      ouro::check((*builder)->add(entry).has_value());
      block.add(entry);
    }
    ouro::check((*builder)->finish().has_value());
    const std::string file = files.bytes(table_path("db", 1));
    corpus["engine_table"].emplace_back(file);
    corpus["engine_block"].emplace_back(block.finish());
    corpus["engine_block"].emplace_back(Filter::build(hashes, 10).encode());
    const auto footer = decode_footer(
        std::string_view(file).substr(file.size() - table_footer_size), table_seed(0, 1));
    ouro::check(footer.has_value());
    corpus["engine_block"].emplace_back(std::string_view(file).substr(
        footer->index.offset, footer->index.size - block_trailer_size));
  }
}

// Bodies of one raw chunk, one compressed chunk, and several chunks.
void add_values(Corpus& corpus) {
  for (const std::size_t size : {std::size_t{12}, std::size_t{300}, 2 * value_chunk_bytes + 12}) {
    sim::FileSystem files;
    ouro::check(files.create_directory("db").has_value());
    const Options options;
    TableStore store(options, files, 0);
    store.directory = "db";
    store.next_number = [] { return 1; };
    ValueWriter writer(store);
    ouro::check(writer.add("another value", {}).has_value());
    const auto pointer = writer.add("prefix" + std::string(size, 'v'), {"summary", 4});
    ouro::check(pointer && writer.finish_file());
    corpus["engine_value"].push_back(static_cast<char>(pointer->size()) + std::string(*pointer) +
                                     files.bytes(value_path("db", 1)));
    BlockBuilder block;
    block.add({"key", 1, EntryKind::separated, *pointer});
    corpus["engine_block"].emplace_back(block.finish());
  }
}

// The last of several similar bodies, which uses the dictionary.
void add_dictionary(Corpus& corpus) {
  sim::FileSystem files;
  ouro::check(files.create_directory("db").has_value());
  Options options;
  options.memtable_bytes = 4096;
  TableStore store(options, files, 0);
  store.directory = "db";
  store.next_number = [] { return 1; };
  store.value_dictionaries = true;
  ValueWriter writer(store);
  const std::string body = "the quick brown fox jumps over a lazy dog, and runs away";
  std::string pointer;
  for (int i = 0; i < 8; ++i) pointer = *writer.add(body, {});
  ouro::check(value_pointer(pointer).stored_size < body.size() && writer.finish_file());
  corpus["engine_value"].push_back(static_cast<char>(pointer.size()) + pointer +
                                   files.bytes(value_path("db", 1)));
}

void add_encrypted(Corpus& corpus) {
  sim::FileSystem disk;
  SeededRandom random(1);
  EncryptedFileSystem files(disk, test_keyring("a"), random, 64);
  ouro::check(files.create_directory("db").has_value());
  for (const std::string& path : {table_path("db", 1), log_path("db", 1)}) {
    auto file = files.create(path);
    for (const std::size_t size : {80, 1, 200, 30})
      ouro::check((*file)->append(std::string(size, 'p')).has_value());
    ouro::check((*file)->sync().has_value());
    corpus["engine_encryption"].push_back(disk.bytes(path));
  }
  corpus["engine_encryption"].push_back("plain\n" + generate_key_file(random) +
                                        std::string(43, 'A') + "=\n");
}

}  // namespace

Corpus engine_corpus() {
  Corpus corpus;
  sim::FileSystem files;
  live(files);
  for (const std::string directory : {"db", "export"})
    for (const std::string& name : *files.list(directory)) {
      const auto parsed = parse_file_name(name);
      const std::string path = directory + "/" + name;
      if (parsed->kind == FileKind::log) add_log(corpus, files, path, LogKind::wal, parsed->number);
      if (parsed->kind == FileKind::manifest)
        add_log(corpus, files, path, LogKind::manifest, parsed->number);
      if (parsed->kind == FileKind::current) corpus["engine_manifest"].push_back(files.bytes(path));
    }
  add_tables(corpus, 0);
  add_tables(corpus, 60);
  add_values(corpus);
  add_dictionary(corpus);
  add_encrypted(corpus);
  return corpus;
}

}  // namespace ouro::engine::fuzz
