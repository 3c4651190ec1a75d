// Which backups a restore chooses and a prune keeps.
#include "backup/timeline/retention.hpp"
#include "backup/timeline/source_choice.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::retention_test {
namespace {

using Ids = std::vector<std::string>;

/// A complete backup of cluster 1.
CatalogEntry entry(const char* id, std::uint64_t founding, std::uint64_t keys, WallTime time = 1) {
  return {{id, 1, time, time, 1, keys, 0, {}, no_master_key, founding}};
}

TEST_CASE("an empty backup is not the default while another has keys") {
  for (const std::uint64_t founding : {0U, 7U, 8U})
    CHECK(latest_backup({entry("a", founding, 5), entry("b", 8, 0)}, 1, 8).error().code ==
          ErrorCode::invalid_argument);
  CHECK(latest_backup({entry("a", 7, 0), entry("b", 8, 0)}, 1, 8)->id == "b");
}

TEST_CASE("a restore names the much larger backup of the cluster that was replaced") {
  const auto chosen = latest_backup({entry("old", 7, 500), entry("new", 8, 3)}, 1, 8);
  CHECK(chosen->id == "new");
  CHECK(chosen->doubt.contains("old"));
  CHECK(latest_backup({entry("old", 7, 500), entry("new", 8, 490)}, 1, 8)->doubt.empty());
  CHECK(latest_backup({entry("a", 7, 500), entry("b", 8, 3), entry("c", 7, 500)}, 1, 8)
            ->doubt.empty());
}

TEST_CASE("a rebuilt cluster restores its only predecessor, and does not guess between two") {
  CHECK(latest_backup({entry("a", 0, 5), entry("b", 7, 5)}, 1, 9)->id == "b");
  CHECK(latest_backup({entry("a", 7, 5), entry("b", 8, 5)}, 1, 9).error().code ==
        ErrorCode::invalid_argument);
  CHECK(latest_backup({entry("a", 7, 5), entry("b", 8, 5)}, 1, 7)->id == "a");
}

TEST_CASE("the backups of a rebuilt cluster do not displace those of its predecessor") {
  CHECK(expired_backups({entry("a", 7, 5), entry("b", 7, 5), entry("c", 8, 0), entry("d", 8, 0)},
                        {1}) == Ids{"a", "c"});
}

TEST_CASE("backups without a founding id age out, except the last and the last with keys") {
  CHECK(expired_backups({entry("a", 0, 5), entry("b", 0, 5), entry("c", 0, 0), entry("d", 0, 0),
                         entry("e", 8, 5), entry("f", 8, 5)},
                        {2}) == Ids{"a", "c"});
}

TEST_CASE("a period is counted back from the newest complete backup, and adds to the count") {
  std::vector catalog{entry("a", 7, 5, 10), entry("b", 7, 5, 20), entry("c", 7, 5, 30),
                      entry("d", 7, 5, 90)};
  CHECK(expired_backups(catalog, {1, 60}) == Ids{"a", "b"});
  CHECK(expired_backups(catalog, {3, 60}) == Ids{"a"});
  catalog.back().missing_chunks = 1;
  CHECK(expired_backups(catalog, {1, 10}) == Ids{"a"});
}

TEST_CASE("a cluster is named by its founding id, or by a cluster id that no other has") {
  std::vector catalog{entry("a", 0, 5), entry("b", 7, 5), entry("c", 0, 5)};
  CHECK(clusters_in(catalog).size() == 1);
  CHECK(find_cluster(catalog, 1)->founding == 7);
  catalog.push_back(entry("d", 8, 5));
  CHECK(find_cluster(catalog, 8)->founding == 8);
  CHECK(find_cluster(catalog, 1).error().code == ErrorCode::invalid_argument);
  CHECK(find_cluster(catalog, 9).error().code == ErrorCode::not_found);
}

TEST_CASE("prune deletes the backups of another cluster only if it is told to") {
  for (const bool same_cluster_id : {false, true}) {
    CAPTURE(same_cluster_id);
    BackupWorld world;
    MemoryCluster other(world.environment, same_cluster_id ? world.source.id : 2);
    other.founding = world.source.founding + 1;
    other.fill("other", 2, "value");
    const Ids own{world.create()->summary.id, world.create()->summary.id};
    const Ids others{world.create_of(other)->summary.id, world.create_of(other)->summary.id};

    CHECK(world.prune_with({.keep = 2})->deleted.empty());
    CHECK(world.prune_with({.keep = 1}).error().code == ErrorCode::invalid_argument);
    PruneOptions unreachable{1};
    unreachable.own_cluster = [] { return Error{ErrorCode::unreachable, "down"}; };
    CHECK(world.prune_with(unreachable).error().code == ErrorCode::unreachable);
    CHECK(world.store.names("manifests/").size() == 4);

    CHECK(world.prune_with({.keep = 1, .dry_run = true, .all_clusters = true})->deleted ==
          Ids{own[0], others[0]});
    CHECK(world.prune_with({.keep = 1, .dry_run = true, .cluster = other.founding})->deleted ==
          Ids{others[0]});
    CHECK(world.prune(1)->deleted == Ids{own[0]});
    CHECK(world.problems().empty());
  }
}

TEST_CASE("prune frees a destination that is too full for its lock") {
  for (const bool takes_empty_objects : {true, false}) {
    struct FullStore final : ObjectStore {
      FullStore(MemoryStore& its, bool empty) : store(its), takes_empty(empty) {}
      Result<std::string> get(const std::string& name) override { return store.get(name); }
      Status put(const std::string& name, const std::string& bytes) override {
        if (full && !(takes_empty && bytes.empty())) return Error{ErrorCode::no_space, "full"};
        return store.put(name, bytes);
      }
      Status put_if_absent(const std::string& name, const std::string& bytes) override {
        return store.put_if_absent(name, bytes);
      }
      Status remove(const std::string& name) override {
        full = full && !name.starts_with("manifests/");
        return store.remove(name);
      }
      Result<ObjectListing> list(const std::string& folder, const std::string& next) override {
        return store.list(folder, next);
      }
      MemoryStore& store;
      bool takes_empty;
      bool full = true;
    };
    BackupWorld world;
    REQUIRE(world.create().has_value());
    world.source.fill("large", 60, "changed");
    REQUIRE(world.create().has_value());
    FullStore store(world.store, takes_empty_objects);
    Repository repository(store, world.environment, nullptr, std::chrono::seconds(60));
    const auto report = prune_backups(repository, {1, false, 1});
    REQUIRE(report.has_value());
    CHECK(report->deleted.size() == 1);
    CHECK(report->chunks_deleted > 0);
    CHECK(world.environment.notices.empty() == takes_empty_objects);
    CHECK(world.problems().empty());
  }
}

}  // namespace
}  // namespace ouro::backup::retention_test
