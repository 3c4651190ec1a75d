#include "cluster/state/identity.hpp"

#include "cluster/state/level_guard.hpp"
#include "sim/file_system.hpp"
#include "sim/lane.hpp"
#include "tests/support/catch.hpp"

namespace ouro::cluster::identity_test {
namespace {

constexpr engine::TableId system = 0;
constexpr engine::TableId marks = 0;

/// A database on a disk that outlives it.
struct Database {
  explicit Database(FileSystem& files, const std::string& directory = "/meta") {
    engine::Options options;
    options.directory = directory;
    options.tables = {{"system", false}};
    db = *engine::Db::open(options, files, {lane, lane, lane});
  }
  sim::QueueLane lane;
  std::unique_ptr<engine::Db> db;
};

constexpr Identity us{.cluster = 5, .hash_seed = 6, .node = NodeId(2), .instance = 7, .boot = 0};

void settle(FileSystem& disk) {
  Database meta(disk);
  REQUIRE(write_identity(*meta.db, system, us).has_value());
}

TEST_CASE("every run of a node has a boot number of its own, also after losing power") {
  sim::FileSystem disk(1);
  settle(disk);
  for (Boot boot = 1; boot <= 5; ++boot) {
    {
      Database meta(disk);
      const Result<Identity> run = begin_run(*meta.db, system, us.cluster, us.node);
      REQUIRE(run.has_value());
      CHECK(run->boot == boot);
      CHECK(run->instance == us.instance);
    }
    disk.crash({}, boot);
  }
}

TEST_CASE("every run that asks to be let in has a boot number of its own") {
  sim::FileSystem disk(1);
  for (Boot boot = 1; boot <= 3; ++boot) {
    {
      Database meta(disk);
      CHECK(*begin_joining(*meta.db, system) == boot);
      CHECK_FALSE(read_identity(*meta.db, system)->has_value());
    }
    disk.crash({}, boot);
  }
}

TEST_CASE("a founding id moves the identity to a format that release 0.1.0 rejects") {
  sim::FileSystem disk(1);
  settle(disk);
  Database meta(disk);
  const auto format = [&] { return (*meta.db->get(system, "identity"))->view().front(); };
  Identity identity = *begin_run(*meta.db, system, us.cluster, us.node);
  CHECK(format() == 2);
  identity.founding = 9;
  REQUIRE(meta.db->commit_sync(founding_update(system, identity), engine::Durability::disk));
  const Result<Identity> next = begin_run(*meta.db, system, us.cluster, us.node);
  REQUIRE(next.has_value());
  CHECK(next->founding == 9);
  CHECK(next->boot == 2);
  CHECK(format() == 3);
}

TEST_CASE("each feature level moves the identity for good to a format that older releases reject") {
  sim::FileSystem disk(1);
  settle(disk);
  Database meta(disk);
  const auto format = [&] { return (*meta.db->get(system, "identity"))->view().front(); };
  REQUIRE(meta.db->commit_sync(identity_update(system, us, 3), engine::Durability::disk));
  CHECK(format() == 4);
  CHECK(becomes_guarded(3, 4));
  REQUIRE(meta.db->commit_sync(identity_update(system, us, 4), engine::Durability::disk));
  CHECK(format() == 5);
  REQUIRE(skip_runs(*meta.db, system, 1).has_value());
  const Result<Identity> next = begin_run(*meta.db, system, us.cluster, us.node);
  REQUIRE(next.has_value());
  CHECK(format() == 5);
  // A start replays the metadata log, which passes through earlier levels.
  REQUIRE(meta.db->commit_sync(identity_update(system, *next, 3), engine::Durability::disk));
  CHECK(format() == 5);
  CHECK(becomes_guarded(4, 5));
  REQUIRE(meta.db->commit_sync(identity_update(system, *next, 5), engine::Durability::disk));
  REQUIRE(begin_run(*meta.db, system, us.cluster, us.node).has_value());
  CHECK(format() == 6);
  CHECK(becomes_guarded(5, 6));
  REQUIRE(meta.db->commit_sync(identity_update(system, *next, 6), engine::Durability::disk));
  REQUIRE(begin_run(*meta.db, system, us.cluster, us.node).has_value());
  CHECK(format() == 7);
  CHECK(becomes_guarded(6, 7));
  REQUIRE(meta.db->commit_sync(identity_update(system, *next, 7), engine::Durability::disk));
  REQUIRE(begin_run(*meta.db, system, us.cluster, us.node).has_value());
  CHECK(format() == 8);
  CHECK(becomes_guarded(7, 8));
  REQUIRE(meta.db->commit_sync(identity_update(system, *next, 8), engine::Durability::disk));
  REQUIRE(begin_run(*meta.db, system, us.cluster, us.node).has_value());
  CHECK(format() == 9);
  CHECK(becomes_guarded(8, 9));
  REQUIRE(meta.db->commit_sync(identity_update(system, *next, 9), engine::Durability::disk));
  REQUIRE(begin_run(*meta.db, system, us.cluster, us.node).has_value());
  CHECK(format() == 10);
}

TEST_CASE("the error for an identity of a later release advises the release that last ran") {
  sim::FileSystem disk(1);
  settle(disk);
  Database meta(disk);
  Identity later = us;
  later.guard = 200;
  REQUIRE(meta.db->commit_sync(identity_update(system, later, 8), engine::Durability::disk));
  const auto read = read_identity(*meta.db, system);
  REQUIRE_FALSE(read.has_value());
  CHECK(read.error().code == ErrorCode::unsupported);
  CHECK(read.error().message.ends_with("start the release of ouro that last ran on it"));
}

TEST_CASE("a directory belongs to one node for ever") {
  sim::FileSystem disk(1);
  settle(disk);
  Database meta(disk);
  const Status again = write_identity(*meta.db, system, us);
  REQUIRE(again.has_error());
  CHECK(again.error().code == ErrorCode::exists);
  CHECK(begin_run(*meta.db, system, 99, NodeId{}).error().code == ErrorCode::denied);
  CHECK(begin_run(*meta.db, system, 0, NodeId(9)).error().code == ErrorCode::denied);
  CHECK(begin_run(*meta.db, system, 0, NodeId{}).has_value());
}

// Each start takes a greater boot number, and one day it would have been let in.
TEST_CASE("a directory that was refused for good begins no run any more") {
  sim::FileSystem disk(1);
  settle(disk);
  Database meta(disk);
  REQUIRE(meta.db->commit_sync(refusal(system, "it is a copy"), engine::Durability::disk));
  const Result<Identity> begun = begin_run(*meta.db, system, 0, NodeId{});
  CHECK(begun.error().code == ErrorCode::denied);
  CHECK(begun.error().message == "it is a copy");
}

TEST_CASE("a directory that belongs to nobody begins no run") {
  sim::FileSystem disk(1);
  Database meta(disk);
  CHECK_FALSE(read_identity(*meta.db, system)->has_value());
  CHECK(begin_run(*meta.db, system, 0, NodeId{}).error().code == ErrorCode::not_found);
}

TEST_CASE("the mark of a data database stays what it was at first") {
  sim::FileSystem disk(1);
  Database data(disk, "/data");
  CHECK(*claim(*data.db, marks, 41) == 41);
  CHECK(*claim(*data.db, marks, 42) == 41);
}

TEST_CASE("data that is missing or another directory's is told from one's own") {
  sim::FileSystem disk(1);
  Database own(disk, "/own"), other(disk, "/other"), empty(disk, "/empty");
  REQUIRE(claim(*own.db, marks, us.instance).has_value());
  REQUIRE(claim(*other.db, marks, 99).has_value());
  CHECK(check_claim(*own.db, marks, us).has_value());
  const Status mixed = check_claim(*other.db, marks, us);
  REQUIRE(mixed.has_error());
  CHECK(mixed.error().message.find("another data directory") != std::string::npos);
  const Status lost = check_claim(*empty.db, marks, us);
  REQUIRE(lost.has_error());
  CHECK(lost.error().code == ErrorCode::denied);
  CHECK(lost.error().message.find("replace") != std::string::npos);
}

TEST_CASE("contacts are kept until the log knows better") {
  sim::FileSystem disk(1);
  Database meta(disk);
  CHECK(read_contacts(*meta.db, system)->empty());
  REQUIRE(write_contacts(*meta.db, system, {{NodeId(1), "a", 1}, {NodeId(3), "b", 2}}).has_value());
  const auto contacts = read_contacts(*meta.db, system);
  REQUIRE(contacts.has_value());
  REQUIRE(contacts->size() == 2);
  CHECK((*contacts)[1].node == NodeId(3));
  CHECK((*contacts)[1].host == "b");
  CHECK((*contacts)[1].port == 2);
}

}  // namespace
}  // namespace ouro::cluster::identity_test
