// Lists of a simulated cluster: in the order of the keys however many there are, and as the
// replicas of each key agree.
#include "kv/coordinator/together.hpp"
#include "sim/run.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node::list_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

// Comparing clocks would heal what is looked for here.
kv::RepairLimits no_repair() {
  kv::RepairLimits limits;
  limits.interval = 24h;
  return limits;
}

std::string key_of(unsigned number) {
  char name[16];
  std::snprintf(name, sizeof name, "k%07u", number);
  return name;
}

struct Lists {
  explicit Lists(unsigned nodes = 3) : cluster(1, {nodes, 3, 2, 16, {}, no_repair()}) {
    const auto all_ready = [&] {
      return std::ranges::all_of(cluster.nodes(), [&](NodeId node) { return cluster.ready(node); });
    };
    REQUIRE(cluster.wait(30s, all_ready));
    cluster.scheduler().run_for(3s);
  }

  template <class T>
  T run(Task<std::optional<T>> task) {
    const auto outcome = sim::run(cluster.scheduler(), sim::outside, std::move(task), 90s);
    REQUIRE((outcome && *outcome));
    return **outcome;
  }
  void put(NodeId at, const std::string& key, const std::string& value) {
    REQUIRE(run(cluster.put(at, {"b", key}, value, std::nullopt, 5s)).has_value());
  }
  void remove(NodeId at, const std::string& key) {
    REQUIRE(run(cluster.remove(at, {"b", key}, std::nullopt, 5s)).has_value());
  }
  /// It was down, and gets nothing of what it missed.
  void start_behind(NodeId late) {
    for (const NodeId node : cluster.serving())
      REQUIRE(run(cluster.pause_hints(node, late, true)).has_value());
    cluster.start(late);
    REQUIRE(cluster.wait(30s, [&] { return cluster.ready(late); }));
    cluster.scheduler().run_for(2s);
  }
  /// Many, as a batch has them.
  void fill(NodeId at, unsigned count) {
    for (unsigned from = 0; from < count; from += 500)
      while (!write(at, from, std::min(count, from + 500)))
        cluster.scheduler().run_for(1s);  // the small engines of simulated nodes are full
  }
  bool write(NodeId at, unsigned from, unsigned to) {
    std::vector<kv::Write> writes;
    for (unsigned i = from; i < to; ++i) {
      kv::Put put{{"b", key_of(i)}, SharedBytes(std::string("v")), "text/plain", {}, {}, {}};
      writes.emplace_back(std::move(put));
    }
    auto& store = dynamic_cast<kv::Together&>(cluster.node(at).coordinator(0));
    sim::SimWorld& world = cluster.machine(at).world();
    const Instant deadline = world.loop(0).clock().now() + 20s;
    Task<kv::ManyWritten> writing = store.write_together(std::move(writes), deadline, {});
    const auto written =
        sim::run(cluster.scheduler(), world.life(), std::move(writing), Duration(30s));
    REQUIRE(written);
    return std::ranges::all_of(*written, [](const auto& each) { return each.has_value(); });
  }
  kv::Listing list(NodeId at, kv::List request) {
    request.bucket = "b";
    const kv::Outcome<kv::Listing> listing = run(cluster.list(at, std::move(request), 10s));
    if (!listing) FAIL(listing.error().detail);
    return *listing;
  }
  /// "key=value" of each, through all pages and from another node each time.
  std::string all(kv::List request) {
    request.values = true;
    std::string text;
    for (std::size_t page = 0;; ++page) {
      const kv::Listing listing = list(cluster.serving()[page % cluster.serving().size()], request);
      for (const kv::Listed& item : listing.items)
        text += item.key + "=" + std::string(item.newest.value.view()) + " ";
      if (!listing.more) return text;
      request.cursor = listing.cursor;
    }
  }

  SimCluster cluster;
};

TEST_CASE("a bucket is listed in the order of its keys, however many there are", "[list]") {
  Lists lists;
  constexpr unsigned many = kv::sorted_keys_max + 500;
  lists.fill(n1, many);
  kv::List request;
  request.start = key_of(7000);
  request.limit = 100;
  const kv::Listing page = lists.list(n2, request);
  CHECK(page.by_key);
  CHECK(page.more);
  REQUIRE(page.items.size() == 100);
  for (unsigned i = 0; i < 100; ++i) CHECK(page.items[i].key == key_of(7000 + i));
  request.cursor = page.cursor;
  CHECK(lists.list(n3, request).items.at(0).key == key_of(7100));
  kv::List last;
  last.reverse = true;
  last.limit = 2;
  const kv::Listing backwards = lists.list(n3, last);
  REQUIRE(backwards.items.size() == 2);
  CHECK(backwards.items[0].key == key_of(many - 1));
  CHECK(backwards.items[1].key == key_of(many - 2));
}

TEST_CASE("pages of a list meet each key once, forwards and backwards", "[list]") {
  Lists lists(5);  // no node has all
  std::string forwards, backwards;
  for (unsigned i = 0; i < 60; ++i) {
    lists.put(n1, key_of(i), "v");
    forwards += key_of(i) + "=v ";
    backwards.insert(0, key_of(i) + "=v ");
  }
  for (const std::size_t limit : {1u, 7u, 59u, 60u, 1000u}) {
    CAPTURE(limit);
    kv::List request;
    request.limit = limit;
    CHECK(lists.all(request) == forwards);
    request.reverse = true;
    CHECK(lists.all(request) == backwards);
  }
}

TEST_CASE("a list shows what a majority knows, whatever one replica has missed", "[list]") {
  Lists lists;
  for (const char* const key : {"a", "b", "c", "d"}) lists.put(n1, key, "old");
  lists.cluster.kill(n3);
  lists.cluster.scheduler().run_for(3s);
  lists.put(n1, "b", "new");
  lists.remove(n1, "c");
  lists.put(n2, "e", "new");
  lists.start_behind(n3);
  // It tells in full what it has, and the others whether that is right.
  kv::List request;
  request.values = true;
  const kv::Listing listing = lists.list(n3, request);
  std::string told;
  for (const kv::Listed& item : listing.items)
    told += item.key + "=" + std::string(item.newest.value.view()) + " ";
  CHECK(told == "a=old b=new d=old e=new ");
  request.values = false;
  CHECK(lists.list(n3, request).items.at(1).newest.value.empty());
}

// Each such key is read by itself, with its value. (That repairs it: so each way has its cluster.)
TEST_CASE("a page reads only so much of keys that replicas disagree about", "[list]") {
  constexpr unsigned count = 100;
  const std::string value(kv::batch_size_max / 50, 'v');
  for (const bool reverse : {false, true}) {
    CAPTURE(reverse);
    Lists lists;
    lists.cluster.kill(n3);
    lists.cluster.scheduler().run_for(3s);
    std::string all;
    for (unsigned i = 0; i < count; ++i) {
      const std::string key = key_of(i);
      while (!lists.run(lists.cluster.put(n1, {"b", key}, value, std::nullopt, 5s)))
        lists.cluster.scheduler().run_for(1s);  // the small engines of simulated nodes are full
      all.insert(reverse ? 0 : all.size(), key + " ");
    }
    lists.start_behind(n3);
    kv::List request;
    request.reverse = reverse;
    request.values = !reverse;
    std::string told;
    for (bool more = true; more;) {
      const kv::Listing page = lists.list(n3, request);
      CHECK(page.items.size() < count);
      for (const kv::Listed& item : page.items) {
        told += item.key + " ";
        CHECK(item.newest.value.size() == (request.values ? value.size() : 0));
      }
      more = page.more;
      request.cursor = page.cursor;
    }
    CHECK(told == all);
  }
}

TEST_CASE("a list goes on with another replica when one does not answer", "[list]") {
  Lists lists;
  for (unsigned i = 0; i < 20; ++i) lists.put(n1, key_of(i), "v");
  kv::List request;
  request.limit = 5;
  CHECK(lists.list(n1, request).items.size() == 5);  // knows now whom to ask
  lists.cluster.network().clog(n1, n2, 60s);
  lists.cluster.network().clog(n2, n1, 60s);
  const kv::Listing listing = lists.list(n1, request);
  CHECK(listing.items.size() == 5);
  CHECK_FALSE(listing.partial);
}

TEST_CASE("a scan that needs a slow replica waits for it until its deadline",
          "[list][value-files]") {
  Lists lists;
  for (unsigned i = 0; i < 20; ++i) lists.put(n1, key_of(i), "v");
  kv::List request;
  request.bucket = "b";
  request.r = 3;
  REQUIRE(lists.run(lists.cluster.list(n1, request, 10s)).has_value());
  lists.cluster.machine(n2).lane_timing().stalled_until = lists.cluster.scheduler().now() + 3s;
  const kv::Outcome<kv::Listing> listing = lists.run(lists.cluster.list(n1, request, 10s));
  INFO((listing ? "" : listing.error().detail));
  CHECK(listing.has_value());
}

TEST_CASE("a partition scan that takes long ends its page early", "[list]") {
  Lists lists;
  cluster::SetBucket set{"b", {}};
  set.properties.placement = "/";
  REQUIRE(lists.cluster.carry_out(n1, set, 10s).has_value());
  lists.cluster.scheduler().run_for(3s);
  for (unsigned i = 0; i < 21; ++i) {
    kv::Put put{{"b", "p/" + key_of(i)}, SharedBytes(std::string("v")), "text/plain", {}, {}, {}};
    put.ttl_seconds = i == 10 ? 0 : 1;
    REQUIRE(lists.run(lists.cluster.put(n1, put, 5s)).has_value());
  }
  lists.cluster.scheduler().run_for(3s);
  for (const bool reverse : {false, true}) {
    CAPTURE(reverse);
    kv::List request;
    request.prefix = "p/";
    request.limit = 1;
    request.r = 3;
    request.values = true;
    request.reverse = reverse;
    REQUIRE(lists.list(n1, request).items.size() == 1);
    lists.cluster.machine(n2).lane_timing().stalled_until = lists.cluster.scheduler().now() + 6s;
    const kv::Listing first = lists.list(n1, request);
    CHECK((first.partition && first.more && first.items.empty()));
    request.cursor = first.cursor;
    CHECK(lists.all(request) == "p/" + key_of(10) + "=v ");
  }
}

TEST_CASE("a read of a head repairs a stale replica with the whole value", "[value-files]") {
  Lists lists;
  const std::string value(20'000, 'v');
  lists.cluster.kill(n2);
  lists.put(n1, "k", value);
  lists.start_behind(n2);
  REQUIRE(DiskProbe{lists.cluster, n1}.compact_all());
  kv::Get head{{"b", "k"}, 3, {}};
  head.partial.slice = no_bytes;
  CHECK(lists.run(lists.cluster.get(n1, head, 5s))->values.at(0).size() == value.size());
  lists.cluster.scheduler().run_for(1s);
  CHECK(lists.run(lists.cluster.get(n1, head, 5s))->values.at(0).value.empty());
  CHECK((
      lists.run(lists.cluster.get(n2, kv::Get{{"b", "k"}, 1, {}}, 5s))->values.at(0).value.view() ==
      value));
}

TEST_CASE("who must know of every key is told that a replica which is there cannot tell",
          "[list]") {
  Lists lists;
  for (unsigned i = 0; i < 20; ++i) lists.put(n1, key_of(i), "v");
  lists.cluster.kill(n2);
  lists.cluster.offline_data(
      n2, [](engine::Db& data, const std::string&) { REQUIRE(data.flush_sync()); });
  lists.cluster.start(n2);
  REQUIRE(lists.cluster.wait(30s, [&] { return lists.cluster.ready(n2); }));
  lists.cluster.machine(n2).disk().fail_when(
      [](sim::Operation operation, const std::string& path) -> std::optional<ErrorCode> {
        const bool table = path.find("/data/") != path.npos && path.ends_with(".sst");
        return table && operation == sim::Operation::read ? std::optional(ErrorCode::io)
                                                          : std::nullopt;
      });
  kv::List request;
  request.bucket = "b";
  request.prefix = "none begins like this";
  request.r = 3;
  request.partial = request.kept = true;
  const kv::Outcome<kv::Listing> listing = lists.run(lists.cluster.list(n1, request, 10s));
  REQUIRE_FALSE(listing.has_value());
  CHECK(listing.error().detail.find("n2 did not respond") != std::string::npos);
  // Who is away is made do without.
  lists.cluster.kill(n2);
  lists.cluster.scheduler().run_for(5s);
  const auto fewer = lists.run(lists.cluster.list(n1, request, 10s));
  REQUIRE(fewer.has_value());
  CHECK(fewer->partial);
}

TEST_CASE("an expired key is not listed, and one that is written again is", "[list]") {
  Lists lists;
  const auto put = [&](const std::string& key, std::optional<std::uint64_t> ttl) {
    kv::Put request{{"b", key}, SharedBytes(std::string("v")), "text/plain", {}, {}, {}};
    request.ttl_seconds = ttl;
    REQUIRE(lists.run(lists.cluster.put(n1, std::move(request), 5s)).has_value());
  };
  put("goes", 5);
  put("stays", 0);
  CHECK(lists.all({}) == "goes=v stays=v ");
  lists.cluster.scheduler().run_for(10s);
  CHECK(lists.all({}) == "stays=v ");
  put("goes", 0);
  CHECK(lists.all({}) == "goes=v stays=v ");
}

}  // namespace
}  // namespace ouro::node::list_test
