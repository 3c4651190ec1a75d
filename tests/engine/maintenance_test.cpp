// Resuming after transient errors, the disk reserve, reclaiming space, and quarantine.
#include "engine/maintenance.hpp"

#include "base/coding.hpp"
#include "engine/common/file_names.hpp"
#include "engine/lost_keys.hpp"
#include "engine/partitioned_tables.hpp"
#include "engine/reserve.hpp"
#include "engine/value_files.hpp"
#include "tests/engine/history.hpp"
#include "tests/engine/torture.hpp"

#include <atomic>
#include <set>
#include <string>
#include <vector>

namespace ouro::engine::maintenance_test {

constexpr sim::CrashPolicy lose_unsynced{sim::UnsyncedBytes::lost, sim::UnsyncedNames::lost, 0};
constexpr sim::CrashPolicy keep_unsynced{sim::UnsyncedBytes::kept, sim::UnsyncedNames::kept, 0};

struct Managed {
  explicit Managed(Options options = small_options(), MaintenancePolicy policy = {true})
      : db(files, std::move(options)) {
    REQUIRE(db.open());
    upkeep().manage(std::move(policy));
  }
  Maintenance& upkeep() { return maintenance(*db); }

  std::string noise(std::size_t size) {
    std::string value;
    while (value.size() < size) put_fixed(value, random.next());
    return value;
  }
  static std::string key(int number) { return "k" + std::to_string(100'000 + number); }
  void fill(int count, std::size_t size) {
    for (int i = 0; i < count; ++i) {
      model[key(i)] = noise(size);
      REQUIRE(db.put(0, key(i), model[key(i)]));
      db.lane.run_all();
    }
  }
  void reclaim_all(unsigned permille) {
    for (const std::uint64_t file : upkeep().table_files())
      REQUIRE(upkeep().reclaim(file, {permille, 0, random.next()}));
    db.lane.run_all();
  }
  void fail(sim::Operation operation, const std::string& suffix, ErrorCode code) {
    files.fail_when([=](sim::Operation asked, const std::string& path) {
      return asked == operation && path.ends_with(suffix) ? std::optional(code) : std::nullopt;
    });
  }
  /// Flips a byte of the file that holds the value of this key, and lets the scrub find it.
  Damage corrupt(int number) {
    const auto names = files.list("db");
    for (const std::string& name : *names) {
      if (!name.ends_with(".sst") && !name.ends_with(".val")) continue;
      const std::size_t at = files.bytes("db/" + name).find(model.at(key(number)).substr(8, 16));
      if (at != std::string::npos) files.flip("db/" + name, at);
    }
    db->scrub(SIZE_MAX);
    const Health health = upkeep().health();
    REQUIRE(health.damaged.size() == 1);
    const auto damage = upkeep().assess(health.damaged[0].number);
    REQUIRE(damage);
    return *damage;
  }

  sim::FileSystem files;
  TestDb db;
  SeededRandom random{1};
  Content model;
};

void check_crash(const sim::FileSystem& files, const History& history, std::uint64_t seed) {
  const auto crashed = files.after_crash(seed % 2 == 0 ? lose_unsynced : keep_unsynced, seed);
  TestDb db(*crashed);
  const Status opened = db.open();
  CAPTURE(opened ? "" : to_string(opened.error()));
  REQUIRE(opened);
  REQUIRE(prefix_of(db, history) >= history.durable);
}

/// `length` changes of the disk fail, from number `first` on. False if there were not that many.
bool survive_outage(std::uint64_t first, std::uint64_t length, ErrorCode code) {
  Managed t;
  History history;
  std::uint64_t changes = 0;
  std::set<std::string> distrusted;
  bool reused = false;
  t.files.fail_when([&](sim::Operation operation, const std::string& path) {
    const bool writes = operation == sim::Operation::append || operation == sim::Operation::sync;
    reused = reused || (writes && distrusted.contains(path));
    if (!changes_disk(operation) || operation == sim::Operation::remove)
      return std::optional<ErrorCode>();
    const std::uint64_t number = changes++;
    if (number < first || number >= first + length) return std::optional<ErrorCode>();
    if (writes && !path.ends_with(".tmp")) distrusted.insert(path);
    return std::optional(code);
  });
  std::size_t answered = 0;
  for (int turn = 0; answered < batches; ++turn) {
    REQUIRE(turn < 2000);
    for (int i = 0; i < 2 && history.submitted < batches; ++i) {
      const std::size_t number = history.submitted + 1;
      const auto done = [&, number](const Result<Sequence>& written) {
        REQUIRE(written);
        REQUIRE(number == ++answered);
        history.durable = number;
      };
      if (t.db->commit(history.next(t.random), Durability::disk, done)) continue;
      --history.submitted;
      for (auto& states : history.states) states.pop_back();
    }
    t.db.lane.run_all();
    const bool suspended = t.upkeep().health().writes == WriteState::suspended;
    if (suspended) check_crash(t.files, history, first);
    static_cast<void>(t.upkeep().resume());
    if (suspended) check_crash(t.files, history, first + 1);
  }
  t.files.fail_when(nullptr);
  REQUIRE_FALSE(reused);
  REQUIRE(t.upkeep().resume());
  t.db.lane.run_all();
  REQUIRE(prefix_of(t.db, history) == batches);
  REQUIRE(t.db->verify()->damage.empty());
  check_crash(t.files, history, first);
  return changes > first;
}

TEST_CASE("after a transient error at any operation every queued commit succeeds, in order",
          "[engine][maintenance]") {
  for (std::uint64_t first = 0, reached = 1; reached > 0; first += torture::step(2)) {
    const ErrorCode code = first % 3 == 0 ? ErrorCode::busy : ErrorCode::no_space;
    const std::uint64_t length = 1 + first % 7;
    CAPTURE(first, length, name(code));
    reached = survive_outage(first, length, code) ? 1 : 0;
  }
}

TEST_CASE("a suspension fails queued commits if asked to, and at shutdown",
          "[engine][maintenance]") {
  for (const bool keep : {false, true}) {
    Managed t(small_options(), {keep});
    t.fail(sim::Operation::append, ".wal", ErrorCode::no_space);
    std::optional<ErrorCode> code;
    Batch batch;
    batch.put(0, "k", "v");
    const auto queued =
        t.db->commit(std::move(batch), Durability::disk,
                     [&](const Result<Sequence>& done) { code = done.error().code; });
    REQUIRE(queued);
    t.db.lane.run_all();
    CHECK(code.has_value() == !keep);
    CHECK(code_of(t.db.put(0, "other", "v")) == ErrorCode::no_space);
    t.upkeep().stop_resuming();
    t.db.lane.run_all();
    CHECK(code == (keep ? ErrorCode::io : ErrorCode::no_space));
  }
}

TEST_CASE("a device error during a sync stays final", "[engine][maintenance]") {
  Managed t;
  t.fail(sim::Operation::sync, ".wal", ErrorCode::io);
  CHECK(code_of(t.db.put(0, "k", "v")) == ErrorCode::io);
  t.files.fail_when(nullptr);
  CHECK(code_of(t.upkeep().resume()) == ErrorCode::closed);
  CHECK(t.upkeep().health().writes == WriteState::failed);
}

TEST_CASE("a full disk takes deletes, and reclaiming their space lets writes in again",
          "[engine][maintenance]") {
  Managed t;
  t.files.set_capacity(120'000);
  int count = 0;
  for (; t.db.put(0, Managed::key(count), t.noise(500)); ++count) t.db.lane.run_all();
  REQUIRE(t.upkeep().health().writes == WriteState::disk_full);
  for (int i = 0; i < count; i += 2) {
    REQUIRE(t.db.remove(0, Managed::key(i)));
    if (i % 16 == 0) t.reclaim_all(200);
  }
  t.reclaim_all(200);
  CHECK(*t.files.free_space("db") > 40'000);
  CHECK(t.db.put(0, "again", t.noise(500)));
  CHECK(t.db.content(0).size() == static_cast<std::size_t>(count / 2 + 1));
}

TEST_CASE("a large table file does not shut deletes out of a full disk", "[engine][maintenance]") {
  Options options = small_options();
  options.memtable_bytes = 16 << 10;
  options.table_file_bytes = 1 << 20;
  Managed t(options);
  constexpr std::uint64_t large = 1 << 30;
  t.files.set_capacity(large);
  t.fill(1000, 500);
  REQUIRE(t.db->flush_sync());
  t.db.lane.run_all();
  REQUIRE(reserve_of(*t.db).bytes / 4 > options.memtable_bytes);
  t.files.set_capacity(large - *t.files.free_space("db") + options.memtable_bytes);
  REQUIRE(t.upkeep().resume());
  CHECK(code_of(t.db.put(0, "more", "v")) == ErrorCode::no_space);
  CHECK(t.db.remove(0, Managed::key(0)));
}

TEST_CASE("reclaiming removes deleted, overwritten and expired values and nothing else",
          "[engine][maintenance]") {
  const auto format = each_db_format();
  for (const std::string how : {"delete", "overwrite", "expire"}) {
    CAPTURE(how);
    std::atomic<bool> expired = false;
    Options options = small_options();
    options.memtable_bytes = 32 << 10;
    options.memory_bytes = 1 << 20;
    options.table_file_bytes = 16 << 10;
    options.level0_runs_max = 7;
    const auto goes = [](std::string_view key) { return key.back() % 4 != 0; };
    options.tables[0].may_drop = [&](std::string_view key, std::string_view) {
      return expired && goes(key);
    };
    Managed t(options);
    t.fill(200, 1000);
    REQUIRE(t.db->flush_sync());
    t.reclaim_all(200);
    CHECK(t.upkeep().health().reclaimed_bytes == 0);
    auto snapshot = t.db->snapshot();
    const Content before = t.model;
    std::size_t live = 0;
    for (const auto& [key, value] : before) {
      live += goes(key) ? 0 : value.size();
      if (!goes(key)) continue;
      t.model.erase(key);
      if (how == "delete") REQUIRE(t.db.remove(0, key));
      if (how == "overwrite") REQUIRE(t.db.put(0, key, t.model[key] = "small"));
    }
    expired = how == "expire";
    t.reclaim_all(0);
    CHECK(t.db.content(0, snapshot.get()) == before);
    snapshot.reset();
    t.reclaim_all(200);
    CHECK(t.db->stats().table_bytes < live * 13 / 10 + 10'000);
    CHECK(t.db.content(0) == t.model);
    REQUIRE(t.db.reopen());
    CHECK(t.db.content(0) == t.model);
  }
}

TEST_CASE("reclaiming at random moments never changes the content", "[engine][maintenance]") {
  const auto format = each_db_format();
  Managed t;
  for (int i = 0; i < 1500; ++i) {
    const std::string key = Managed::key(static_cast<int>(t.random.below(80)));
    if (t.random.one_in(3)) {
      REQUIRE(t.db.remove(0, key));
      t.model.erase(key);
    } else {
      REQUIRE(t.db.put(0, key, t.model[key] = t.noise(t.random.below(200))));
    }
    t.db.lane.run_one();
    if (!t.random.one_in(40)) continue;
    t.reclaim_all(t.random.one_in(2) ? 0 : 200);
    REQUIRE(t.db.content(0) == t.model);
  }
  CHECK(t.upkeep().health().reclaimed_bytes > 0);
}

TEST_CASE("a scan that skips many dead entries has them removed", "[engine][maintenance]") {
  std::atomic<bool> expired = false;
  Options options;
  options.directory = "db";
  options.tables = {{"data"}};
  options.tables[0].may_drop = [&](std::string_view, std::string_view) { return expired.load(); };
  Managed t(options);
  Batch batch;
  for (int i = 0; i < 2000; ++i) batch.put(0, Managed::key(i), "v");
  const auto committed = t.db->commit_sync(std::move(batch), Durability::disk);
  REQUIRE(committed);
  REQUIRE(t.db->flush_sync());
  CHECK(t.db.content(0).size() == 2000);
  CHECK_FALSE(t.upkeep().take_scan_cleanup_request());
  expired = true;
  CHECK(t.db.content(0).size() == 2000);
  CHECK(t.upkeep().take_scan_cleanup_request());
  t.reclaim_all(2000);  // a limit that no estimate reaches
  CHECK(t.db.content(0).empty());
}

TEST_CASE("quarantine loses only keys in the range that it named before", "[engine][maintenance]") {
  const auto format = each_db_format();
  Managed t;
  t.fill(100, 200);
  REQUIRE(t.db->compact_sync());
  t.db.lane.run_all();
  const auto snapshot = t.db->snapshot();
  REQUIRE(t.db.put(1, "later", "v"));
  const Damage damage = t.corrupt(50);
  REQUIRE(damage.lost);
  CHECK(code_of(t.upkeep().quarantine({damage.file, 0, std::nullopt}, true)) ==
        ErrorCode::corruption);
  REQUIRE(t.upkeep().quarantine(damage, true));
  CHECK(t.upkeep().health().damaged.empty());
  CHECK(t.files.list("db/quarantine")->size() == 1);
  CHECK(t.db.get(0, Managed::key(50), snapshot.get()).starts_with("busy"));
  REQUIRE(t.db.reopen());
  CHECK(t.db.get(0, Managed::key(50)) == "-");
  CHECK(t.db.content(0).size() >= 98);
  for (const auto& [key, value] : t.model)
    if (key < damage.lost->start || key >= damage.lost->end) CHECK(t.db.get(0, key) == value);
  CHECK(t.db->verify()->damage.empty());
}

TEST_CASE("a damaged file that must stay does not stop writes", "[engine][maintenance]") {
  const auto format = each_db_format();
  Managed t;
  t.fill(20, 200);
  REQUIRE(t.db->flush_sync());
  t.db.lane.run_all();
  t.corrupt(10);
  for (int i = 0; i < 600; ++i) {
    Batch batch;
    batch.put(0, Managed::key(i % 2 == 0 ? 0 : i + 20), t.noise(200));
    const auto queued = t.db->commit(std::move(batch), Durability::disk, {});
    REQUIRE(queued);
    t.db.lane.run_all();
  }
  CHECK(t.db.get(0, Managed::key(10)).starts_with("corruption"));
  CHECK(t.db.get(0, Managed::key(15)) == t.model.at(Managed::key(15)));
}

TEST_CASE("reclaiming shrinks values that no snapshot sees", "[engine][maintenance]") {
  std::atomic<bool> expired = false;
  Options options = small_options();
  options.tables[0].shrink = [&](std::string_view, std::string_view value) {
    return expired ? std::optional<std::string>(value.substr(0, 10)) : std::nullopt;
  };
  Managed t(options);
  t.fill(20, 1000);
  REQUIRE(t.db->compact_sync());
  auto snapshot = t.db->snapshot();
  expired = true;
  t.reclaim_all(0);
  CHECK(t.db.content(0, snapshot.get()) == t.model);
  snapshot.reset();
  t.reclaim_all(500);
  for (auto& [key, value] : t.model) value.resize(10);
  CHECK(t.db.content(0) == t.model);
  const std::vector<std::uint64_t> files = t.upkeep().table_files();
  t.reclaim_all(50);
  CHECK(t.upkeep().table_files() == files);
  REQUIRE(t.db.reopen());
  CHECK(t.db.content(0) == t.model);
}

/// An older table file, and a newer one and its value file, which replace or remove its middle
/// keys.
struct TwoRuns : Managed {
  static Options lenient() {
    Options options = small_options();
    options.memtable_bytes = 1 << 20;
    options.level0_runs_max = 8;
    options.level0_runs_stop = 24;
    options.open_damaged_files = true;
    options.tables[0].split = [](std::string_view, std::string_view) { return ValueSplit{"h"}; };
    return options;
  }
  explicit TwoRuns(bool partitioned) : Managed(lenient()) {
    if (partitioned) enable_partitioned_tables(*db, 64);
    enable_value_files(*db, 50);
    fill(6, 20);
    REQUIRE(db->flush_sync());
    Batch batch;
    for (const int i : {1, 3}) batch.put(0, key(i), model[key(i)] = noise(60));
    batch.remove(0, key(2));
    model[key(2)] = "absent";
    const auto committed = db->commit_sync(std::move(batch), Durability::disk);
    REQUIRE(committed);
    REQUIRE(db->flush_sync());
    const std::vector<std::uint64_t> numbers = upkeep().table_files();
    REQUIRE(numbers.size() == 3);
    newer = {table_path("db", numbers[1]), value_path("db", numbers[2])};
  }

  void check_confined(sim::FileSystem& damaged) const {
    TestDb copy(damaged, lenient());
    REQUIRE(copy.open());
    copy->scrub(SIZE_MAX);
    const Health health = maintenance(*copy).health();
    REQUIRE(health.damaged.size() == 1);
    const auto damage = maintenance(*copy).assess(health.damaged[0].number);
    REQUIRE(damage);
    Content kept;
    for (const auto& [name, value] : model) {
      const auto found = copy->get(0, name);
      REQUIRE(found.has_error() == is_lost(*copy, *damage, name));
      REQUIRE((found ? text_of(*found) == value : name >= key(1) && name <= key(3)));
      if (found) kept[name] = value;
    }
    REQUIRE(maintenance(*copy).quarantine(*damage, true));
    for (const auto& [name, value] : kept) {
      const auto found = copy->get(0, name);
      REQUIRE((found && text_of(*found) == value));
    }
    const auto verified = copy->verify();
    REQUIRE((verified && verified->damage.empty()));
  }
  static std::string text_of(const std::optional<SharedBytes>& found) {
    return found ? std::string(found->view()) : "absent";
  }

  std::vector<std::string> newer;
};

TEST_CASE("a file that is flipped or truncated anywhere opens, and fails only its own keys",
          "[open-damaged]") {
  for (const bool partitioned : {false, true}) {
    TwoRuns t(partitioned);
    for (const std::string& path : t.newer)
      for (std::uint64_t at = 0; at < *t.files.file_size(path); at += 3) {
        CAPTURE(partitioned, path, at);
        const auto damaged = t.files.after_crash(keep_unsynced, 1);
        if (at % 4 == 0)
          damaged->truncate(path, at);
        else
          damaged->flip(path, at);
        t.check_confined(*damaged);
      }
  }
}

TEST_CASE("an I/O or permission error at an open is not corruption", "[open-damaged]") {
  TwoRuns t(true);
  for (const std::string& path : t.newer)
    for (const ErrorCode code : {ErrorCode::io, ErrorCode::denied})
      for (const sim::Operation operation : {sim::Operation::open, sim::Operation::read}) {
        const auto files = t.files.after_crash(keep_unsynced, 1);
        files->fail_when([&](sim::Operation asked, const std::string& name) {
          return asked == operation && name.ends_with(path) ? std::optional(code) : std::nullopt;
        });
        const Status opened = TestDb(*files, TwoRuns::lenient()).open();
        REQUIRE_FALSE(opened);
        CHECK(opened.error().code == code);
      }
}

}  // namespace ouro::engine::maintenance_test
