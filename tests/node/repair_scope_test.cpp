// A repair depends on what was lost, not on when that was found or on the other buckets of an arc.
#include "kv/rebuild/rebuild_marker.hpp"
#include "tests/node/upkeep_nodes.hpp"

#include <functional>
#include <map>
#include <string>

namespace ouro::node::repair_scope_test {

using namespace storage_upkeep_test;

/// The bucket "b" with three replicas, and "cache" with fewer and with values in table blocks.
struct WithCache : Nodes {
  explicit WithCache(unsigned n) : Nodes(3) {
    set_replicas(n, cluster::BucketContent::nothing);
    for (int i = 0; i < 40; ++i) store(std::to_string(i));
  }
  void set_replicas(unsigned n, cluster::BucketContent content) {
    cluster::SetBucket set{"cache", cluster.state(n1)->defaults, content};
    set.properties.n = set.properties.r = set.properties.w = n;
    REQUIRE(cluster.carry_out(n1, set, 10s));
    pass(1s);
  }
  void store(const std::string& key) {
    cached[key] = noise().substr(0, 200);
    REQUIRE(run(cluster.put(n2, {"cache", key}, cached[key], std::nullopt, 3s)).has_value());
  }
  void evict(const std::string& key) {
    REQUIRE(run(cluster.remove(n2, {"cache", key}, std::nullopt, 3s)).has_value());
    cached[key].clear();
  }
  /// Requires that the other reads of the cache are right.
  int failing_reads() {
    int failing = 0;
    for (const auto& [key, value] : cached) {
      const auto found = run(cluster.get(n2, {"cache", key}, std::nullopt, 3s));
      failing += found ? 0 : 1;
      if (!found) continue;
      REQUIRE(found->values.size() == (value.empty() ? 0U : 1U));
      if (!value.empty()) REQUIRE((found->values[0].value.view() == value));
    }
    return failing;
  }
  /// Runs `write`, stops n1, and returns its file of `table` that has only those writes.
  std::string file_of(const std::string& table, const std::function<void()>& write) {
    pass(1s);
    REQUIRE(first.compact_all());
    write();
    pass(100ms);
    stop_flushed();
    std::string newest;
    for (const std::string& path : first.files(DiskProbe::data, ".sst"))
      if (first.disk().bytes(path).contains(table)) newest = path;
    REQUIRE_FALSE(newest.empty());
    return newest;
  }
  void change_b() {
    for (const char* const key : {"1", "2", "3"}) REQUIRE(put(key));
    for (const char* const key : {"4", "5", "6"}) remove(key);
  }
  void flip_footer(const std::string& path) {
    first.disk().flip(path, *first.disk().file_size(path) - 60);
  }

  std::map<std::string, std::string> cached;  ///< Empty: deleted.
};

TEST_CASE("a bucket with one replica does not stop the repair of others", "[rot-scope]") {
  for (const bool in_block : {false, true}) {
    CAPTURE(in_block);
    WithCache t(1);
    t.fill(10);
    const std::string path = t.file_of("data", [&] { t.change_b(); });
    if (in_block)
      t.first.disk().flip(path, 80);
    else
      t.corrupt_value("2", ".val");
    t.start(n1);
    t.first.start_scrub();
    REQUIRE(t.heals());
    CHECK(t.wrong(n1, 3) == 0);
    CHECK(t.failing_reads() == 0);
  }
}

TEST_CASE("a lost write or delete without a replica fails until its bucket is truncated",
          "[rot-scope]") {
  for (const std::string change : {"create", "overwrite", "delete"}) {
    CAPTURE(change);
    WithCache t(1);
    t.fill(10);
    const std::string path = t.file_of("data", [&] {
      t.change_b();
      for (int i = 0; i < 12; ++i)
        if (change == "delete")
          t.evict(std::to_string(i));
        else
          t.store(std::to_string(change == "create" ? 100 + i : i));
    });
    t.first.disk().flip(path, 80);
    t.start(n1);
    t.first.start_scrub();
    t.pass(10s);
    CHECK(t.failing_reads() > 0);
    CHECK(t.first.says("/readyz", "truncate bucket cache"));
    REQUIRE(t.cluster.carry_out(n2, cluster::TruncateBucket{"cache"}, 10s));
    REQUIRE(t.heals());
    CHECK(t.wrong(n1, 3) == 0);
  }
}

TEST_CASE("a corrupt block stays while the cache has the only copy of its keys", "[rot-scope]") {
  WithCache t(1);
  REQUIRE(t.first.compact_all());
  REQUIRE(t.failing_reads() == 0);
  t.corrupt_table("data");
  t.first.start_scrub();
  t.pass(10s);
  CHECK(t.first.says("/readyz", "truncate bucket cache"));
  CHECK(t.failing_reads() == 0);
}

TEST_CASE("a bucket with one replica serves while its arcs are rebuilt", "[rot-scope]") {
  WithCache t(1);
  t.fill(10);
  t.cluster.kill(n3);
  const int on_third = t.failing_reads();
  t.cluster.kill(n1);
  kv::RebuildMarker marker;
  marker.ranges.add({0, UINT64_MAX});
  REQUIRE(kv::write_rebuild_marker(t.first.disk(), DiskProbe::data, marker));
  t.start(n1);
  t.pass(5s);
  REQUIRE(t.first.metric("rebuilding_ratio") == 1);
  CHECK(t.failing_reads() == on_third);
}

TEST_CASE("a bad footer at a start costs only its file", "[rot-scope]") {
  for (const std::string table : {"data", "names", "changes", "hints"}) {
    CAPTURE(table);
    WithCache t(table == "data" ? 2 : 1);
    t.fill(10);
    t.flip_footer(t.file_of(table, [&] {
      t.evict("1");
      t.store("2");
      if (table == "hints") t.cluster.kill(n3);
      t.change_b();
      if (table == "hints") t.pass(5s);
    }));
    if (table == "hints") t.start(n3);
    t.start(n1);
    REQUIRE(t.heals());
    CHECK_FALSE(t.first.disk().exists("/data0/data/lost"));
    CHECK(t.wrong(n1, 3) == 0);
    CHECK(t.failing_reads() == 0);
  }
}

TEST_CASE("a bucket with one replica outlives the loss of its clocks", "[rot-scope]") {
  for (const bool at_start : {false, true}) {
    CAPTURE(at_start);
    WithCache t(1);
    t.fill(10);
    if (at_start) {
      t.flip_footer(t.file_of("clocks", [&] { t.change_b(); }));
      t.start(n1);
      REQUIRE(t.cluster.wait(90s, [&] { return t.first.is_sound(); }));
    } else {
      REQUIRE(t.first.compact_all());
      t.corrupt_table("clocks");
      t.first.start_scrub();
      REQUIRE(t.heals());
    }
    for (int i = 0; i < 10; ++i) t.store(std::to_string(i));
    for (int i = 10; i < 20; ++i) t.evict(std::to_string(i));
    CHECK(t.failing_reads() == 0);
    t.set_replicas(3, cluster::BucketContent::some);
    t.pass(60s);
    t.cluster.kill(n1);
    for (const auto& [key, value] : t.cached) {
      const auto found = t.run(t.cluster.get(n2, {"cache", key}, 2, 3s));
      REQUIRE(found.has_value());
      CHECK(found->values.size() == (value.empty() ? 0U : 1U));
    }
  }
}

TEST_CASE("keys with one replica move although a corrupt block hid them when the clocks were lost",
          "[rot-scope]") {
  WithCache t(1);
  t.fill(10);
  const std::string path = t.file_of("data", [&] { t.change_b(); });
  t.first.disk().flip(path, 80);
  kv::RebuildMarker marker;
  marker.ranges.add({0, UINT64_MAX});
  marker.clocks_suspect = true;
  REQUIRE(kv::write_rebuild_marker(t.first.disk(), DiskProbe::data, marker));
  t.cluster.kill(n3);  // the block stays meanwhile
  t.start(n1);
  t.pass(10s);
  t.first.disk().flip(path, 80);  // it is readable again
  t.start(n3);
  REQUIRE(t.heals());
  REQUIRE(t.failing_reads() == 0);
  SECTION("unchanged") {}
  SECTION("after further writes") {
    for (int i = 0; i < 10; ++i) t.store(std::to_string(i));
    for (int i = 10; i < 20; ++i) t.evict(std::to_string(i));
  }
  t.set_replicas(3, cluster::BucketContent::some);
  t.pass(60s);
  CHECK(t.cluster.whole());
  t.cluster.kill(n1);
  for (const auto& [key, value] : t.cached) {
    const auto found = t.run(t.cluster.get(n2, {"cache", key}, 2, 3s));
    REQUIRE(found.has_value());
    CHECK(found->values.size() == (value.empty() ? 0U : 1U));
  }
}

}  // namespace ouro::node::repair_scope_test
