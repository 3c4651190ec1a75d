// What a replica is when it is opened: a founder, a voter, or one that forgot.
#include "strong/host/replica_store.hpp"
#include "base/random.hpp"
#include "raft/format.hpp"
#include "sim/machine.hpp"
#include "strong/host/row_counter.hpp"
#include "strong/host/shard_rows.hpp"
#include "tests/shards/must.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

namespace ouro::strong::replica_store_test {

constexpr NodeId self{1}, other{2};
constexpr ShardId shard{7, 3};

class Disk {
 public:
  Disk() {
    db_ = open_db("/strong", shard_tables());
    meta_ = open_db("/meta", {{"system", false}});
    disk = {db_.get(), meta_.get(), 0, {}, 0};
  }
  ~Disk() { machine_.kill(); }

  StoredReplica open() {
    Result<StoredReplica> replica = open_replica(disk, order);
    REQUIRE(replica.has_value());
    return *std::move(replica);
  }

  /// Logs a put of `key`, and applies it if `committed`.
  void put(const std::string& key, bool committed) {
    const StoredReplica replica = open();
    std::string command = empty_rows_command();
    append_row_change(command, key, "value");
    raft::Ready ready;
    ready.first = replica.position.first;
    ready.last = replica.position.last + 1;
    ready.entries.push_back({ready.last, 1, raft::EntryKind::command, SharedBytes(command)});
    TurnWrites writes{{}, &ready};
    if (committed) writes.committed = ready.entries;
    engine::Batch batch;
    REQUIRE(stage_turn(batch, shard, replica.position, writes).has_value());
    const auto synced = db_->commit_sync(std::move(batch), engine::Durability::disk);
    REQUIRE(synced.has_value());
  }

  bool has(const std::string& key) {
    const RowSlot slot = open().position.applied.slot;
    return must(make_shard_rows(*db_, shard, slot)->get(key, {})).has_value();
  }

  ShardDisk disk;
  ReplicaOrder order{shard, 7, {self, other}, self, 20, false, 99, 1 << 20};

 private:
  std::unique_ptr<engine::Db> open_db(const char* directory,
                                      std::vector<engine::TableSpec> tables) {
    engine::Options options;
    options.directory = directory;
    options.identity = 1;
    options.tables = std::move(tables);
    options.memory_bytes = 1 << 20;
    return must(engine::Db::open(options, world_.files(), {*lane_, *lane_, *lane_}));
  }

  sim::Scheduler scheduler_{1};
  sim::Network network_{scheduler_, 2};
  sim::Machine machine_{scheduler_, network_, self, 3};
  sim::SimWorld& world_ = machine_.boot();
  std::unique_ptr<Lane> lane_ = world_.make_lane("all");
  std::unique_ptr<engine::Db> db_, meta_;
};

TEST_CASE("a founder founds once: after its replica is gone it starts as one that forgot") {
  Disk node;
  CHECK(node.open().raft.hard.forgot == 0);
  CHECK(node.open().raft.snapshot.configuration.voters == std::vector{self, other});
  CHECK_FALSE(must(delete_replica(*node.disk.db, shard, 19)));
  CHECK(must(delete_replica(*node.disk.db, shard, 20)));
  for (const engine::TableId table : {shard_log_table, shard_rows_table})
    CHECK(must(stored_replicas(*node.disk.db, table)).empty());
  CHECK(node.open().raft.hard.forgot == 99);
  CHECK(node.open().raft.snapshot.index == 0);
}

DiskPosition write_turn(Disk& node, const DiskPosition& position, const TurnWrites& writes) {
  engine::Batch batch;
  DiskPosition next = must(stage_turn(batch, shard, position, writes));
  must(node.disk.db->commit_sync(std::move(batch), engine::Durability::disk));
  return next;
}

TEST_CASE("a long retained log is neither loaded nor deleted at once", "[catch-up]") {
  constexpr raft::Index last = trimmed_entries_max + 100;
  Disk node;
  raft::Ready ready;
  for (raft::Index index = 2; index <= last; ++index)
    ready.entries.push_back({index, 1, raft::EntryKind::empty, {}});
  ready.first = 2;
  ready.last = last;
  const DiskPosition logged = write_turn(node, node.open().position, {ready.entries, &ready});
  ready.entries.clear();
  ready.first = last - 9;
  ready.snapshot = raft::Snapshot{last, 1, logged.applied.configuration, {}};
  write_turn(node, logged, {{}, &ready, 2, 12345});

  const StoredReplica loaded = node.open();
  CHECK(loaded.raft.entries.size() == 10);
  CHECK(loaded.position.first == 2);
  CHECK(loaded.retained_bytes == 12345);
  SECTION("it is trimmed in steps") {
    const DiskPosition trimmed = write_turn(node, loaded.position, {.retained_bytes = 1});
    CHECK(node.open().position.first == 2 + trimmed_entries_max);
    write_turn(node, trimmed, {.retained_bytes = 1});
    CHECK(node.open().position.first == ready.first);
  }
  SECTION("a recovery leaves none of it") {
    node.order = {shard, 8, {self}, self, 30, false, 99, 1 << 20};
    CHECK(node.open().raft.snapshot.index == last + 1);
    CHECK(read_log(*node.disk.db, shard, 2, last, 1).has_error());
  }
  CHECK(node.open().raft.hard.forgot == 0);
  CHECK(node.open().position.recorded == RetainedLog());
}

TEST_CASE("a node does not found a group whose mark it may have lost, nor one of others") {
  Disk node;
  SECTION("the marks are in doubt") { node.disk.founded_up_to = 7; }
  SECTION("it is no founder") { node.order.founders = {other}; }
  CHECK(node.open().raft.hard.forgot == 99);
}

TEST_CASE("after a rollback a replica forgets its promises and keeps its log") {
  Disk node;
  node.put("a", true);
  node.disk.identity.promises = 1;
  const StoredReplica replica = node.open();
  CHECK(replica.raft.hard.forgot == 99);
  CHECK(replica.raft.hard.vote != raft::no_node);
  CHECK(replica.raft.applied == 2);
}

TEST_CASE("a replica that loses rows keeps its log, and is incomplete until its slot is replaced",
          "[rot]") {
  Disk node;
  node.put("a", true);
  node.put("b", false);
  node.put("c", false);
  node.order.damaged = true;
  node.order.lost = LostRange{shard_rows_table, slot_range(shard, 0)};
  CHECK(node.open().raft.hard.forgot == 0);
  node.order.damaged = false;
  const StoredReplica replica = node.open();
  CHECK(replica.position.applied.incomplete);
  REQUIRE(replica.raft.entries.size() == 3);

  write_turn(node, replica.position,
             {.committed = std::span(replica.raft.entries).subspan(1),
              .replacement = SlotReplacement{3, 1}});
  CHECK_FALSE(node.open().position.applied.incomplete);
  CHECK_FALSE(node.has("b"));  // the stream would have brought it
  CHECK(node.has("c"));
}

TEST_CASE("a replica that loses entries keeps its vote only if they were applied", "[rot]") {
  for (const raft::Index last_lost : {3U, 4U}) {
    Disk node;
    node.put("a", true);
    node.put("b", true);
    node.put("c", false);
    node.order.damaged = true;
    node.order.lost = LostRange{
        shard_log_table,
        {log_key(shard, raft::entry_key(2)), log_key(shard, raft::entry_key(last_lost)) + '\0'}};
    const StoredReplica replica = node.open();
    CHECK((replica.raft.hard.forgot == 0) == (last_lost == 3));
    CHECK(replica.raft.entries.size() == 4 - last_lost);
  }
}

TEST_CASE("a damaged replica loses its log and keeps its rows for a forced recovery") {
  Disk node;
  node.put("a", true);
  SECTION("the database was repaired") { node.disk.identity.content = 1; }
  SECTION("a block is unreadable") { node.order.damaged = true; }
  const StoredReplica replica = node.open();
  CHECK(replica.raft.hard.forgot == 99);
  CHECK(replica.raft.entries.empty());
  CHECK(replica.header.salvage_index == 2);
  node.order = {shard, 8, {self}, self, 30, false, 99, 1 << 20};
  CHECK(node.open().raft.hard.forgot == 0);
  CHECK(node.has("a"));
}

TEST_CASE("a forced recovery commits the whole log of the survivor") {
  Disk node;
  node.put("a", true);
  node.put("b", false);
  CHECK_FALSE(node.has("b"));
  node.order = {shard, 8, {self}, self, 30, false, 99, 1 << 20};
  const StoredReplica replica = node.open();
  CHECK(replica.raft.hard.group == 8);
  CHECK(replica.raft.snapshot.configuration.voters == std::vector{self});
  CHECK(node.has("a"));
  CHECK(node.has("b"));
}

/// Random changes of a replica's rows, and a counter that follows them.
struct CountedRows {
  static inline std::size_t rows_read = 0;
  static std::optional<std::uint64_t> value_size(std::string_view, std::string_view value) {
    ++rows_read;
    return value.size();
  }

  explicit CountedRows(std::uint64_t seed) : random(seed) {}

  void stage() {
    std::string command = empty_rows_command();
    for (int i = 0; i < 4; ++i) {
      const std::string value(random.below(12'000), 'v');
      const auto change = random.one_in(4) ? std::nullopt : std::optional<std::string_view>(value);
      append_row_change(command, std::to_string(random.below(200)), change);
    }
    staged.push_back({position.applied.index + staged.size() + 1, 1, raft::EntryKind::command,
                      SharedBytes(command)});
    if (counter) REQUIRE(counter->note(staged));
  }

  void commit() {
    engine::Batch batch;
    position = must(stage_turn(batch, shard, position, {staged}));
    must(db.commit_sync(std::move(batch), engine::Durability::os));
    staged.clear();
  }

  void disturb() {
    while (!random.one_in(3)) random.one_in(3) ? commit() : stage();
  }

  /// False if there was nothing to do.
  bool update(bool disturbed) {
    if (disturbed) disturb();
    const auto work = counter->begin_update(position.applied.index, true);
    if (!work) return false;
    do {
      if (disturbed) disturb();
    } while (!must(work->run()));
    counter->end_update(*work);
    return true;
  }

  SeededRandom random;
  Disk node;
  engine::Db& db = *node.disk.db;
  DiskPosition position = node.open().position;
  std::vector<raft::Entry> staged;
  std::unique_ptr<RowCounter> counter;
};

TEST_CASE("a row counter stays exact under writes, and then reads only the rows that change") {
  for (const std::uint64_t seed : Seeds(5)) {
    CAPTURE(seed);
    CountedRows t(seed);
    for (int i = 0; i < 100; ++i) {
      t.stage();
      t.commit();
    }
    const RowCounter::Parts parts{&t.db, shard, t.position.applied.slot, CountedRows::value_size};
    t.counter = std::make_unique<RowCounter>(parts, t.position.applied.index);
    t.update(true);
    REQUIRE_FALSE(t.counter->count().complete);
    for (int i = 0; i < 20; ++i) t.update(true);
    t.commit();
    t.update(false);
    REQUIRE_FALSE(t.update(false));

    CountedRows::rows_read = 0;
    t.stage();
    t.commit();
    t.update(false);
    CHECK(CountedRows::rows_read <= 8);
    ShardContents contents;
    const auto add = [&contents](std::string_view, std::string_view value) {
      ++contents.keys;
      contents.bytes += value.size();
    };
    const RowChunk all =
        must(read_row_chunk(*make_shard_rows(t.db, shard, parts.slot), nullptr, {}, SIZE_MAX, add));
    const RowTotals& totals = t.counter->count().totals;
    CHECK(totals.bytes == all.command.size() - empty_rows_command().size());
    CHECK(totals.contents.keys == contents.keys);
    CHECK(totals.contents.bytes == contents.bytes);
  }
}

}  // namespace ouro::strong::replica_store_test
