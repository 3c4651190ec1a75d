// A node recovers from a full disk and from corruption by itself, and says what is wrong meanwhile.
#include "base/coding.hpp"
#include "engine/offline/repair.hpp"
#include "kv/model/index/index_schema.hpp"
#include "kv/rebuild/rebuild_marker.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "kv/storage/tables.hpp"
#include "tests/node/upkeep_nodes.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>

namespace ouro::node::storage_upkeep_test {

TEST_CASE("a node names a full disk as the cause, and resumes when it is freed", "[upkeep]") {
  Nodes t(1);
  t.fill(3);
  t.first.leave_free(0);
  CHECK_FALSE(t.put("interrupted"));
  t.pass(3s);
  CHECK(t.first.ask("/readyz").status == 503);
  CHECK(t.first.says("/readyz", "disk is full"));
  CHECK(t.first.says("/v1/overview", "free or add disk space"));
  CHECK(t.first.metric(R"(writes_blocked{db="data",cause="disk_full"})") == 1);
  t.first.disk().set_capacity(UINT64_MAX);
  t.pass(3s);
  CHECK(t.first.is_sound());
  CHECK(t.put("after"));
  CHECK(t.wrong(n1, 1) == 0);
}

TEST_CASE("a node with suspended writes can shut down", "[upkeep]") {
  Nodes t(1);
  t.first.leave_free(0);
  CHECK_FALSE(t.put("interrupted"));
  CHECK(sim::run(t.cluster.scheduler(), t.cluster.machine(n1).world().life(),
                 t.cluster.node(n1).close(), 30s));
}

TEST_CASE("deletes are the way out of a full disk", "[upkeep]") {
  Nodes t(1);
  t.first.leave_free(500'000);
  int count = 0;
  while (t.put(std::to_string(count))) ++count;
  t.pass(5s);
  while (t.put(std::to_string(count))) ++count;
  REQUIRE(t.first.metric(R"(writes_blocked{db="data",cause="disk_full"})") == 1);
  for (int i = 0; i < count; i += 2) t.remove(std::to_string(i));
  CHECK(t.cluster.wait(30s, [&] { return t.put("again"); }));
  CHECK(t.wrong(n1, 1) == 0);
}

TEST_CASE("a full disk takes every write that shrinks a record", "[upkeep]") {
  Nodes t(1);
  const auto put = [&t](const std::string& key, std::size_t size,
                        std::optional<std::string> context = std::nullopt) {
    return t.run(t.cluster.put(n1, {"b", key}, t.noise().substr(0, size), std::move(context), 3s));
  };
  const std::string nothing = t.run(t.cluster.get(n1, {"b", "siblings"}, 1, 3s))->context;
  const std::string first = put("siblings", 500, nothing)->context;
  REQUIRE(put("siblings", 1000, nothing).has_value());
  REQUIRE(put("plain", 1000).has_value());
  t.first.leave_free(50'000);
  t.pass(2s);
  CHECK_FALSE(put("new", 1).has_value());
  CHECK_FALSE(put("plain", 1001).has_value());
  CHECK(put("plain", 999).has_value());
  for (int attempt = 0; attempt < 2; ++attempt)
    CHECK(t.run(t.cluster.remove(n1, {"b", "siblings"}, first, 3s)).has_value());
  CHECK(t.get(n1, "siblings", 1).size() == 1000);
}

TEST_CASE("a full disk takes a delete that arrives together with a put", "[upkeep]") {
  Nodes t(1);
  t.fill(8);
  t.first.leave_free(50'000);
  t.pass(2s);
  std::string ops;
  for (int i = 0; i < 8; ++i)
    ops += R"({"op":"put","bucket":"b","value":"v","key":"new)" + std::to_string(i) + R"("},)" +
           R"({"op":"delete","bucket":"b","key":")" + std::to_string(i) + R"("},)";
  ops.pop_back();
  HttpRequest request;
  request.head.method = HttpMethod::post;
  request.head.target = "/v1/batch";
  request.head.fields = {{"Content-Type", "application/json"}};
  request.body = SharedBytes(R"({"ops":[)" + ops + "]}");
  sim::SimWorld& world = t.cluster.machine(n1).world();
  request.received = world.loop(0).clock().now();
  const auto response = sim::run(t.cluster.scheduler(), world.life(),
                                 t.cluster.node(n1).http(0).answer(request), 30s);
  REQUIRE(response.has_value());
  CAPTURE(std::string(response->body.view()));
  for (int i = 0; i < 8; ++i) {
    CHECK(t.get(n1, std::to_string(i), 1) == "absent");
    CHECK(t.get(n1, "new" + std::to_string(i), 1) == "absent");
  }
}

TEST_CASE("a quiet node gives back the space of deleted and dropped data", "[upkeep]") {
  Nodes t(1);
  t.fill(200);
  for (int i = 0; i < 200; i += 2) t.remove(std::to_string(i));
  CHECK(t.cluster.wait(2min, [&] { return t.first.data_bytes() < 200'000 * 13 / 10 + 20'000; }));
  CHECK(t.wrong(n1, 1) == 0);
  REQUIRE(t.first.ask("/v1/buckets/b", HttpMethod::del).status < 300);
  CHECK(t.cluster.wait(15s, [&] { return t.first.data_bytes() < 30'000; }));
}

TEST_CASE("an idle node gives back the space of expired data", "[upkeep]") {
  Nodes t(1);
  for (int i = 0; i < 100; ++i) {
    kv::Put put{{"b", std::to_string(i)}, SharedBytes(t.noise()), "text/plain", {}, {}, Instant()};
    put.ttl_seconds = 20;
    REQUIRE(t.run(t.cluster.put(n1, put, 3s)).has_value());
  }
  t.pass(1min);
  CHECK(t.first.data_bytes() > 200'000);
  t.pass(3min);
  CHECK(t.first.data_bytes() < 30'000);
}

TEST_CASE("a corrupt block is rebuilt from the other replicas", "[upkeep]") {
  Nodes t(3);
  t.fill(30);
  t.stop_flushed();
  t.start(n1);
  REQUIRE(t.put("7"));  // its older value lies in another file and must not come back
  t.remove("8");
  t.pass(1s);
  t.stop_flushed();
  t.corrupt_value("7");
  t.start(n1);
  t.first.start_scrub();
  REQUIRE(t.heals());
  CHECK(t.wrong(n1, 1) == 0);
  CHECK(t.wrong(n2, 3) == 0);
  CHECK_FALSE(t.first.disk().exists("/data0/data/REBUILD"));
}

TEST_CASE("corrupt clocks, names and dot logs are repaired while the node runs", "[upkeep]") {
  for (const std::string table : {"clocks", "names", "changes"}) {
    CAPTURE(table);
    Nodes t(3);
    t.fill(40);
    t.corrupt_table(table);
    REQUIRE(t.first.compact_all());
    REQUIRE(t.heals());
    t.cluster.kill(n1);
    t.start(n1);
    CHECK(t.wrong(n1, 1) == 0);
    CHECK(t.cluster.wait(90s, [&] { return t.cluster.whole(); }));
  }
}

TEST_CASE("the dots of writes that a rebuild has lost are closed without a restart", "[upkeep]") {
  Nodes t(3, {.bytes = 0});
  t.fill(10);
  REQUIRE(t.first.ask("/v1/anti-entropy/pause", HttpMethod::post).status == 200);
  t.cluster.network().isolate(n1);
  t.pass(20s);
  const kv::Put lost{{"b", "7"}, SharedBytes(std::string("lost")), "text/plain", {}, 1, {}};
  REQUIRE(t.run(t.cluster.put(n1, lost, 3s)).has_value());
  t.pass(5s);
  t.cluster.network().heal();
  t.pass(10s);
  REQUIRE(t.put("7"));
  REQUIRE(t.first.compact_all());
  t.corrupt_value("7");
  REQUIRE(t.first.compact_all());
  REQUIRE(t.heals());
  REQUIRE(t.first.ask("/v1/anti-entropy/resume", HttpMethod::post).status == 200);
  t.pass(20s);
  REQUIRE_FALSE(t.cluster.whole());
  const bool whole = t.cluster.wait(3min, [&] { return t.cluster.whole(); });
  CAPTURE(t.cluster.unsettled());
  CHECK(whole);
  for (const NodeId node : {n1, n2, n3}) CHECK(t.wrong(node, 1) == 0);
}

TEST_CASE("corrupt clocks are repaired at start", "[upkeep]") {
  Nodes t(3);
  t.fill(40);
  t.stop_flushed();
  t.corrupt_table("clocks");
  t.start(n1);
  CHECK(t.wrong(n1, 1) == 0);
}

TEST_CASE("nothing is discarded until enough replicas are up", "[upkeep]") {
  Nodes t(3);
  t.fill(30);
  t.stop_flushed();
  t.corrupt_value("7");
  t.cluster.kill(n3);
  t.start(n1);
  t.first.start_scrub();
  t.pass(10s);
  CHECK(t.first.metric("quarantined_files") == 0);
  CHECK(t.first.says("/readyz", "start the other replicas"));
  t.start(n3);
  REQUIRE(t.heals());
  CHECK(t.wrong(n1, 1) == 0);
}

TEST_CASE("ranges that are being rebuilt count in no quorum, across a restart", "[upkeep]") {
  Nodes t(3);
  t.fill(5);
  t.cluster.kill(n1);
  t.cluster.kill(n3);
  kv::RebuildMarker marker;
  marker.ranges.add({0, UINT64_MAX});
  REQUIRE(kv::write_rebuild_marker(t.first.disk(), DiskProbe::data, marker));
  t.start(n1);
  t.pass(5s);
  CHECK(t.first.metric("rebuilding_ratio") == 1);
  CHECK_FALSE(t.first.says("/metrics", R"(worker="corruption_repair",state="idle")"));
  CHECK(t.wrong(n1, 1) == 0);  // n2 answers
  CHECK(t.wrong(n1, 2) == 5);
  CHECK(t.first.ask("/v1/kv/b?r=2").status == 503);
  CHECK_FALSE(t.put("new"));
  t.start(n3);
  REQUIRE(t.cluster.wait(60s, [&] { return t.first.is_sound(); }));
  CHECK(t.wrong(n1, 3) == 0);
}

TEST_CASE("two replicas that rebuild the same arcs do not wait for each other", "[upkeep]") {
  Nodes t(3);
  t.fill(10);
  kv::RebuildMarker marker;
  marker.ranges.add({0, UINT64_MAX});
  for (const NodeId node : {n1, n2}) {
    t.cluster.kill(node);
    REQUIRE(kv::write_rebuild_marker(t.cluster.machine(node).disk(), DiskProbe::data, marker));
  }
  t.cluster.start(n1);
  t.start(n2);
  CHECK(t.cluster.wait(90s, [&] { return t.cluster.ready(n1) && t.wrong(n3, 3) == 0; }));
}

TEST_CASE("the only replica keeps a corrupt file, serves the rest and names the repair",
          "[upkeep]") {
  Nodes t(1);
  t.fill(30);
  t.stop_flushed();
  t.corrupt_value("7");
  t.start(n1);
  t.first.start_scrub();
  t.pass(5s);
  CHECK(t.get(n1, "7", 1).contains("copy is corrupt"));
  CHECK(t.first.says("/v1/kv/b?order=token&values=1", "copy is corrupt"));
  CHECK(t.first.ask("/v1/kv/b?order=token").status == 200);
  REQUIRE(t.first.compact_all());
  CHECK(t.first.says("/v1/compaction", "is corrupt and was skipped"));
  CHECK(t.wrong(n1, 1) <= 2);
  CHECK(t.first.ask("/readyz").status == 200);
  CHECK(t.first.says("/readyz", "ouro engine repair /data0/data"));
  CHECK(t.first.says("/v1/overview", "storage_corrupt"));
  CHECK(t.first.metric("quarantined_files") == 0);
  for (int i = 0; i < 500; ++i) REQUIRE(t.put("more" + std::to_string(i)));
}

TEST_CASE("replacing the only copy of a corrupt value ends the alarm and removes its index rows",
          "[upkeep][rot]") {
  for (const bool indexed : {false, true}) {
    CAPTURE(indexed);
    Nodes t(1);
    if (indexed)
      REQUIRE(t.cluster.carry_out(n1, cluster::CreateIndex{"b", {"i", {"f"}, "", 7}}, 10s));
    t.pass(2s);
    const auto put_object = [&t](const std::string& key) {
      std::string& value = t.model[key] =
          R"({"f":)" + std::to_string(t.random.next()) + R"(,"p":")";
      while (value.size() < 2000) value += static_cast<char>('a' + t.random.below(26));
      value += "\"}";
      REQUIRE(t.run(t.cluster.put(n1, {"b", key}, value, std::nullopt, 3s)).has_value());
    };
    for (int i = 0; i < 30; ++i) put_object(std::to_string(i));
    t.pass(1s);
    t.stop_flushed();
    for (const char* const key : {"7", "8"}) t.corrupt_value(key, ".val");
    t.start(n1);
    REQUIRE(t.wrong(n1, 1) == 2);
    put_object("7");
    t.pass(5s);
    CHECK(t.first.says("/readyz", "overwrite or delete the keys of bucket b"));
    t.remove("8");
    REQUIRE(t.heals());
    CHECK(t.wrong(n1, 1) == 0);

    t.cluster.kill(n1);
    t.cluster.offline_data(n1, [indexed](engine::Db& db, const std::string&) {
      const auto rows = db.scan(kv::names_table, {});
      int count = 0;
      for (rows->seek_to_first(); rows->valid(); rows->next())
        if (rows->key().starts_with(kv::index_row_tag)) ++count;
      CHECK(count == (indexed ? 29 : 0));
    });
  }
}

TEST_CASE("a value that is corrupt on all replicas fails until it is replaced", "[upkeep][rot]") {
  Nodes t(3);
  t.fill(30);
  t.pass(1s);
  for (const NodeId node : {n1, n2, n3}) {
    t.cluster.kill(node);
    t.cluster.offline_data(node,
                           [](engine::Db& db, const std::string&) { REQUIRE(db.flush_sync()); });
    const DiskProbe probe{t.cluster, node};
    for (const std::string& path : probe.files(DiskProbe::data, ".val"))
      for (const char* const key : {"7", "8"}) {
        const std::size_t at = probe.disk().bytes(path).find(t.model.at(key).substr(100, 16));
        if (at != std::string::npos) probe.disk().flip(path, at);
      }
    t.start(node);
  }
  t.pass(5s);
  REQUIRE(t.wrong(n1, 1) == 2);
  t.pass(20s);
  CHECK(t.get(n1, "7", 1).contains("copy is corrupt"));
  CHECK(t.first.says("/readyz", "overwrite or delete the keys of bucket b"));
  REQUIRE(t.put("7"));
  t.remove("8");
  REQUIRE(t.heals());
  CHECK(t.wrong(n1, 3) == 0);
}

TEST_CASE("corruption that a read found is reported again after a restart", "[upkeep]") {
  Nodes t(1);
  t.fill(30);
  t.stop_flushed();
  t.corrupt_value("7");
  t.start(n1);
  REQUIRE(t.get(n1, "7", 1).contains("copy is corrupt"));
  t.pass(70s);
  CHECK_FALSE(t.first.says("/v1/scrub", R"("findings":1)"));
  t.cluster.kill(n1);
  t.start(n1);
  t.pass(70s);
  CHECK(t.first.says("/v1/overview", "storage_corrupt"));
  CHECK(t.first.says("/v1/scrub", R"("last_finished":")"));
}

TEST_CASE("a node that has lost a value file rebuilds its values", "[upkeep][value-files]") {
  Nodes t(3);
  t.fill(40);
  t.stop_flushed();
  const std::vector<std::string> values = t.first.files(DiskProbe::data, ".val");
  REQUIRE_FALSE(values.empty());
  REQUIRE(t.first.disk().remove(values.front()));
  t.start(n1);
  CHECK(t.wrong(n1, 1) == 0);
}

TEST_CASE("overwrites and deletes do not read value files", "[upkeep][value-files]") {
  Nodes t(1);
  t.fill(3);
  REQUIRE(t.first.compact_all());
  t.first.disk().fail_when([](sim::Operation operation, const std::string& path) {
    return operation == sim::Operation::read && path.ends_with(".val")
               ? std::optional(ErrorCode::io)
               : std::nullopt;
  });
  CHECK(t.put("0"));
  t.remove("1");
  CHECK(t.get(n1, "2", 1).starts_with("failed"));
}

TEST_CASE("a corrupt log is repaired at start, but only if there are other replicas", "[upkeep]") {
  for (const unsigned count : {1U, 3U}) {
    Nodes t(count);
    t.fill(3);
    t.cluster.kill(n1);
    t.corrupt_value("1", ".wal");
    if (count == 1) {
      std::string refusal;
      try {
        t.cluster.start(n1);
      } catch (const std::runtime_error& error) {
        refusal = error.what();
      }
      CHECK(refusal.contains("ouro engine repair /data0/data"));
      CHECK_FALSE(t.first.disk().exists("/data0/data/lost"));
      continue;
    }
    t.start(n1);
    CHECK(t.wrong(n1, 1) == 0);
  }
}

TEST_CASE("a repaired replica keeps no value that its own last writes replaced", "[upkeep]") {
  Nodes t(3);
  t.fill(10);
  t.cluster.kill(n2);
  t.cluster.kill(n3);
  t.pass(3s);
  t.model["1"] = "new";
  t.model["2"] = "absent";
  const kv::Put put{{"b", "1"}, SharedBytes(std::string("new")), "text/plain", {}, 1, {}};
  REQUIRE(t.run(t.cluster.put(n1, put, 3s)).has_value());
  REQUIRE(t.run(t.cluster.remove(n1, kv::Remove{{"b", "2"}, {}, 1, {}}, 3s)).has_value());
  t.pass(1s);
  t.stop_flushed();
  for (const std::string& path : t.first.files(DiskProbe::data, ""))
    if (path.contains("/manifest-")) t.first.disk().flip(path, 20);
  t.start(n1);
  REQUIRE(t.first.disk().exists("/data0/data/lost"));
  // Its hints must reach the others only after it has fetched the old values from them.
  sim::run(t.cluster.scheduler(), sim::outside, t.cluster.pause_hints(n1, {}, true), 10s);
  t.cluster.start(n2);
  t.cluster.start(n3);
  REQUIRE(t.cluster.wait(1min, [&] { return t.first.is_sound(); }));
  sim::run(t.cluster.scheduler(), sim::outside, t.cluster.pause_hints(n1, {}, false), 10s);
  t.pass(10s);
  for (const NodeId node : {n1, n2, n3}) CHECK(t.wrong(node, 1) == 0);
  CHECK(t.cluster.wait(1min, [&] { return t.cluster.whole(); }));

  const auto marks = [&t] {
    std::size_t count = 0;
    t.cluster.kill(n1);
    t.cluster.offline_data(n1, [&count](engine::Db& db, const std::string&) {
      const std::string prefix = kv::unverified_prefix();
      const auto rows = db.scan(kv::clocks_table, {prefix, kv::prefix_end(prefix)});
      for (rows->seek_to_first(); rows->valid(); rows->next()) ++count;
    });
    t.start(n1);
    return count;
  };
  // A member that is down may hold a hint.
  t.cluster.kill(n3);
  t.pass(3min);
  CHECK(marks() == 1);
  t.start(n3);
  t.pass(3min);
  CHECK(marks() == 0);
}

TEST_CASE("a node with corrupt metadata gets it from the other members", "[upkeep]") {
  Nodes t(3);
  t.fill(3);
  t.cluster.kill(n1);
  t.start(n1);  // the identity is in a table file now
  t.cluster.kill(n1);
  const std::string log = t.first.files(DiskProbe::meta, ".wal").back();
  t.first.disk().flip(log, 100);
  t.pass(5s);  // boot numbers follow the clock in seconds, and the last one is lost with the log
  t.start(n1);
  CHECK(t.first.disk().exists("/data0/meta/lost"));
  CHECK(t.wrong(n1, 3) == 0);
}

TEST_CASE("a repaired node starts even if its engine rejects writes at first", "[upkeep]") {
  Nodes t(3);
  t.fill(10);
  t.cluster.kill(n1);
  t.cluster.offline_data(n1, [](engine::Db& db, const std::string&) {
    // Nothing compacts here, so level 0 reaches its stop.
    for (int i = 0; i < 30; ++i) {
      engine::Batch batch;
      batch.remove(kv::names_table, "x");
      const auto committed = db.commit_sync(std::move(batch), engine::Durability::disk);
      REQUIRE(committed);
      REQUIRE(db.flush_sync());
    }
  });
  t.corrupt_value("7");
  REQUIRE(engine::repair(t.first.disk(), DiskProbe::data));
  t.cluster.start(n1);
  t.first.disk().fail_when([](sim::Operation operation, const std::string& path) {
    const bool table = operation == sim::Operation::create && path.ends_with(".sst");
    return table ? std::optional(ErrorCode::busy) : std::nullopt;
  });
  t.pass(5s);
  CHECK_FALSE(t.cluster.ready(n1));
  t.first.disk().fail_when(nullptr);
  REQUIRE(t.cluster.wait(60s, [&] { return t.cluster.ready(n1); }));
  CHECK(t.wrong(n1, 1) == 0);
}

TEST_CASE("token ranges are added and removed exactly", "[upkeep]") {
  kv::TokenRanges ranges;
  ranges.add({0, UINT64_MAX});
  ranges.remove(kv::tokens_of({1, 3, 4}));
  CHECK(ranges.share() == 0.75);
  CHECK_FALSE(ranges.overlaps(kv::tokens_of({3, 3, 8})));
  CHECK(ranges.overlaps(kv::tokens_of({0, 3, 2})));
  for (const ring::Arc arc : {0U, 1U}) ranges.remove(kv::tokens_of({arc, 3, 2}));
  CHECK(ranges.empty());
}

}  // namespace ouro::node::storage_upkeep_test
