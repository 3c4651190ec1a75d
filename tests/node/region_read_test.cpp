// Reads, scans, watches and backups of a cluster with regions, with the link up and down.
#include "kv/feed/cursor_issuer.hpp"
#include "kv/feed/feed_cursor.hpp"
#include "runtime/backup_records.hpp"
#include "tests/node/region_stage.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node::region_read_test {
namespace {

using namespace std::chrono_literals;
using enum cluster::Scope;
using Values = RegionStage::Values;

constexpr NodeId eu1{1}, eu2{2}, us1{4}, us2{5};

Values scan(RegionStage& s, NodeId at, cluster::Scope scope) {
  kv::List request;
  request.bucket = "b";
  request.scope = scope;
  request.limit = 3;
  Values keys;
  for (bool more = true; more;) {
    const auto page = s.run(s.world.list(at, request, s.timeout));
    if (!page) return {"failed"};
    for (const kv::Listed& item : page->items) keys.insert(item.key);
    request.cursor = page->cursor;
    more = page->more;
  }
  return keys;
}

Values back_up(RegionStage& s, NodeId at, std::optional<cluster::Scope> scope) {
  kv::RangeRead request{"b", cluster::bucket(*s.state(), "b").generation};
  if (scope) request.scope = *scope;
  Values keys;
  do {
    const auto page = s.run(s.world.read_range(at, request, s.timeout));
    if (!page) return {"failed"};
    for (RecordIterator record(page->records); record.next();) keys.emplace(record.record().key);
    request.cursor = page->cursor;
  } while (!request.cursor.empty());
  return keys;
}

/// Advances `cursor`, and returns the changed keys.
Values watch(RegionStage& s, NodeId at, std::string& cursor) {
  const auto heard = sim::run(s.world.scheduler(), sim::outside,
                              s.world.watch(at, {"b", "", cursor, {}}, 4s), 1min);
  if (!heard || !*heard) return {"failed"};
  if ((*heard)->resync) return {"resync"};
  cursor = (*heard)->cursor;
  Values keys;
  for (const kv::ChangeEvent& event : (*heard)->events) keys.insert(event.key);
  return keys;
}

TEST_CASE("every scope reads with the link up, and only local with the link down",
          "[regions][r-reads]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  REQUIRE(s.put(eu1, "k", "v", {.scope = each, .primaries = 2}));
  for (const cluster::Scope scope : {local, global, each})
    for (const NodeId at : {eu2, us1}) CHECK(s.read(at, "k", {scope}) == Values{"v"});
  s.cut("us");
  for (const NodeId at : {eu2, us1}) {
    CAPTURE(to_integer(at));
    CHECK(s.read(at, "k") == Values{"v"});
    CHECK(s.read(at, "k", {.quorum = 3, .primaries = 3}) == Values{"v"});
    CHECK_FALSE(s.get(at, "k", {global}));
    CHECK_FALSE(s.get(at, "k", {each}));
  }
}

TEST_CASE("a read with scope each returns the local writes of another region",
          "[regions][r-reads]") {
  SimClusterOptions options = in_regions("eu:3,us:3");
  options.repair.interval = 24h;
  RegionStage s(options, "eu:3,us:3");
  s.cut("us");
  s.write_keys(us1, "k", 2);
  // Nothing that was queued for the link survives.
  s.lose_power("us");
  s.heal();
  REQUIRE(s.restart("us"));
  s.pass(4s);
  CHECK(s.read(eu1, "k0").empty());
  CHECK(s.read(eu1, "k0", {.scope = each, .primaries = 2}) == Values{s.marker("k0")});
  CHECK(scan(s, eu1, each) == Values{"k0", "k1"});
  CHECK(back_up(s, eu1, {}) == Values{"k0", "k1"});
}

TEST_CASE("a local read sends nothing about its key to another region", "[regions][r-reads]") {
  RegionStage s(in_regions("eu:4,us:3"), "us:3,eu:3");
  const std::string key = s.marker("key");
  REQUIRE(s.put(eu1, key, "v"));
  s.pass(3s);
  s.count_crossings(key);
  for (const NodeId at : s.world.nodes()) {
    CHECK(s.read(at, key) == Values{"v"});
    CHECK(s.read(at, key, {.primaries = 2}) == Values{"v"});
    CHECK(scan(s, at, local) == Values{key});
  }
  s.pass(1s);
  CHECK(s.crossings.empty());
  CHECK(s.get(eu1, key, {each}));
  CHECK(s.crossings.contains("eu to us"));
}

TEST_CASE("local scans and backups work during a cut, and the others fail", "[regions][r-reads]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  s.write_keys(eu1, "k", 3);
  s.pass(1s);
  s.cut("us");
  s.write_keys(eu1, "eu", 1);
  s.write_keys(us1, "us", 1);
  for (const NodeId at : {eu2, us2}) {
    const Values expected{"k0", "k1", "k2", s.world.region_of(at) + "0"};
    CHECK(scan(s, at, local) == expected);
    CHECK(back_up(s, at, local) == expected);
    CHECK(scan(s, at, global) == Values{"failed"});
    CHECK(scan(s, at, each) == Values{"failed"});
    CHECK(back_up(s, at, {}) == Values{"failed"});
  }
  s.heal();
  CHECK(back_up(s, us2, {}) == Values{"k0", "k1", "k2", "eu0", "us0"});
}

TEST_CASE("a region without the bucket scans and watches the serving region",
          "[regions][r-reads]") {
  RegionStage s(in_regions("eu:3,us:2"), "");
  s.create("b", "us:2", [](cluster::BucketProperties& bucket) { bucket.watch = true; });
  std::string cursor = "now";
  CHECK(watch(s, eu1, cursor).empty());
  s.write_keys(us1, "k", 4);
  const Values keys{"k0", "k1", "k2", "k3"};
  CHECK(scan(s, eu1, local) == keys);
  CHECK(watch(s, eu2, cursor) == keys);
}

TEST_CASE("a watch reports its region's changes during a cut, and the others afterwards",
          "[regions][r-reads]") {
  RegionStage s(in_regions("eu:3,us:3"), "");
  s.create("b", "eu:3,us:3", [](cluster::BucketProperties& bucket) { bucket.watch = true; });
  std::string in_eu = "now", in_us = "now";
  CHECK(watch(s, eu1, in_eu).empty());
  s.cut("us");
  CHECK(watch(s, us1, in_us).empty());
  s.write_keys(eu1, "eu", 2);
  s.write_keys(us1, "us", 2);
  CHECK(watch(s, eu2, in_eu) == Values{"eu0", "eu1"});
  CHECK(watch(s, us2, in_us) == Values{"us0", "us1"});
  s.heal();
  CHECK(std::ranges::includes(watch(s, eu1, in_eu), Values{"us0", "us1"}));
  CHECK(std::ranges::includes(watch(s, us1, in_us), Values{"eu0", "eu1"}));
}

TEST_CASE("a watch resumes in another region without repeating or missing a change",
          "[regions][r-reads]") {
  RegionStage s(in_regions("eu:3,us:3"), "");
  s.create("b", "eu:3,us:3", [](cluster::BucketProperties& bucket) { bucket.watch = true; });
  std::string cursor = "now";
  CHECK(watch(s, eu1, cursor).empty());
  s.write_keys(eu1, "seen", 2);
  CHECK(watch(s, eu1, cursor) == Values{"seen0", "seen1"});
  s.write_keys(eu1, "eu", 1);
  s.write_keys(us1, "us", 1);
  CHECK(watch(s, us2, cursor) == Values{"eu0", "us0"});
  CHECK(watch(s, eu2, cursor).empty());
}

TEST_CASE("a watch that moves to a lagging region reports a write again when it arrives there",
          "[regions][r-reads]") {
  RegionStage s(in_regions("eu:3,us:3"), "");
  s.create("b", "eu:3,us:3", [](cluster::BucketProperties& bucket) { bucket.watch = true; });
  std::string cursor = "now";
  CHECK(watch(s, eu1, cursor).empty());
  s.cut("us");
  REQUIRE(s.put(eu1, "k", "eu"));
  CHECK(watch(s, eu1, cursor) == Values{"k"});
  // The client now sees a state of the key that lacks the write in eu.
  REQUIRE(s.put(us1, "k", "us"));
  CHECK(watch(s, us1, cursor) == Values{"k"});
  CHECK(watch(s, us2, cursor).empty());
  s.heal();
  CHECK(watch(s, us1, cursor) == Values{"k"});
}

TEST_CASE("a stored watch position is usable in another region only while the link is up",
          "[regions][r-reads]") {
  RegionStage s(in_regions("eu:2,us:2"), "");
  s.create("b", "eu:2,us:2", [](cluster::BucketProperties& bucket) { bucket.watch = true; });
  const NodeId in_us = s.first_in("us");
  std::string whole = "now";
  CHECK(watch(s, in_us, whole).empty());
  const Result<kv::FeedCursor> position =
      kv::decode_cursor(cluster::unmarked_cursor(whole), "b", "");
  REQUIRE((position && position->region));
  // Stores the position as CursorIssuer stores one that is too large for a token.
  const kv::CursorBase base{1, position->made};
  const kv::KeyName name{s.world.node(in_us).metadata().view()->internal_bucket(
                             kv::CursorIssuer::base_bucket, *position->region),
                         std::to_string(base.stored) + "-1"};
  REQUIRE(s.run(s.world.put(in_us, name, whole, std::nullopt, s.timeout)));
  const std::string token = s.world.node(in_us).metadata().view()->founding_mark().mark_cursor(
      kv::encode_cursor(kv::relative_to(*position, *position, base), "b", ""));
  const auto resume = [&](NodeId at) {
    std::string cursor = token;
    return watch(s, at, cursor);
  };
  s.write_keys(eu1, "k", 1);
  CHECK(resume(eu1) == Values{"k0"});
  s.cut("us");
  CHECK(resume(in_us) == Values{"k0"});
  CHECK(resume(eu1) == Values{"resync"});
}

TEST_CASE("a local backup names the region that it has missed", "[regions][r-reads]") {
  RegionStage s(in_regions("eu:2,us:2"), "eu:2,us:2");
  kv::RangeRead request{"b", cluster::bucket(*s.state(), "b").generation};
  request.scope = local;
  const auto missed = [&] {
    const auto page = s.run(s.world.read_range(eu1, request, s.timeout));
    REQUIRE(page);
    return page->missed_regions;
  };
  CHECK(missed().empty());
  s.cut("us");
  CHECK(missed() == std::vector<std::string>{"us"});
}

TEST_CASE("reads count a majority in each list of the scope, and name the region that lacks it",
          "[regions][r-reads]") {
  RegionStage s(in_regions("eu:3,us:3"), "eu:3,us:3");
  REQUIRE(s.put(eu1, "k", "v", {.scope = each, .quorum = 3}));
  const auto strict = [&](cluster::Scope scope) {
    return *s.read(eu1, "k", {scope, {}, kv::majority_of_each, kv::majority_of_each}).begin();
  };
  s.world.kill(us1);
  CHECK(strict(each) == "v");
  s.world.kill(us2);
  CHECK(strict(global) == "v");
  CHECK(strict(each).starts_with("failed: region us: "));
  s.world.kill(eu2);
  CHECK(strict(local) == "v");
  CHECK(strict(global).starts_with("failed: regions eu, us: "));
}

}  // namespace
}  // namespace ouro::node::region_read_test
