// What a replica is when it is opened: a founder, a voter, or one that forgot.
#include "strong/host/replica_store.hpp"
#include "sim/machine.hpp"
#include "strong/host/shard_rows.hpp"
#include "tests/shards/must.hpp"
#include "tests/support/catch.hpp"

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
  CHECK(must(stored_replicas(*node.disk.db)).empty());
  CHECK(node.open().raft.hard.forgot == 99);
  CHECK(node.open().raft.snapshot.index == 0);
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

}  // namespace ouro::strong::replica_store_test
