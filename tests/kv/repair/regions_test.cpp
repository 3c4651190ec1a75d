// Anti-entropy, lag, boot closing, refills and the scrub on two regions with a slow link.
#include "kv/rebuild/range_rebuild.hpp"
#include "kv/rebuild/refill.hpp"
#include "kv/repair/region_backlog.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/transfer_steps.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ouro::kv::regions_test {
namespace {

using namespace std::chrono_literals;
using cluster::RegionId;

constexpr RegionId eu{0}, us{1};
constexpr unsigned eu1 = 1, eu2 = 2, eu3 = 3, us1 = 4, us2 = 5, us3 = 6;

/// The nodes from `first` on, in that order in the list of arc 1.
ring::Ring ring_from(unsigned first) {
  const NodeId a{first}, b{first + 1}, c{first + 2};
  return {1, {a, a, b, c}, {{a, "", 1}, {b, "", 1}, {c, "", 1}}};
}

cluster::View view_with(const cluster::Layout& layout) {
  cluster::ViewParts parts{7, 1, ring_from(eu1), {}, {}};
  for (unsigned id = eu1; id <= us3; ++id)
    parts.nodes.push_back(
        {NodeId{id}, "n" + std::to_string(id), "", 7070, 7170, "", 1, false, id < us1 ? eu : us});
  parts.changed_at.assign(arc1.arc_count(), 1);  // the epoch of the fences
  parts.region_names = {{eu, "eu"}, {us, "us"}};
  parts.regions.others.emplace(us, ring_from(us1));
  parts.defaults.n = 2;
  cluster::BucketProperties bucket;
  bucket.regions = layout;
  bucket.n = layout[0].n + layout[1].n;
  bucket.layout_family = arc1.n;  // the family that TransferHost writes to
  parts.buckets["bucket"] = bucket;
  return cluster::View(std::move(parts));
}

struct Regions {
  explicit Regions(const cluster::Layout& layout = {{eu, 3}, {us, 3}})
      : metadata(view_with(layout)) {
    network.set_site_link(0, 1, {40ms, 0});
    network.set_site_link(1, 0, {40ms, 0});
    for (unsigned id = eu1; id <= us3; ++id) {
      network.set_site(NodeId{id}, id < us1 ? 0 : 1);
      hosts.push_back(std::make_unique<TransferHost>(scheduler, network, metadata, NodeId{id}));
      at(id).fence.epoch = 1;
      at(id).start();
    }
    scheduler.run_for(1s);
  }

  TransferHost& at(unsigned id) { return *hosts[id - 1]; }
  void start_repair() {
    for (const auto& host : hosts) host->repair().start();
    scheduler.run_for(3s);
  }
  void restart(unsigned id) {
    at(id).kill();
    at(id).start();
    at(id).repair().begin_catch_up();
    at(id).repair().start();
  }
  void cut() {
    network.cut_sites(0, 1);
    network.cut_sites(1, 0);
  }
  /// Delivers a write to the region whose first node is `first`.
  SentFrame spread(unsigned first, SentFrame sent) {
    for (unsigned id = first; id < first + 3; ++id)
      if (at(id).running()) REQUIRE(at(id).deliver(sent));
    return sent;
  }
  /// Writes in eu ten times a second. Each write reaches us after `delay`.
  void relay_for(Duration time, Duration delay, const std::function<void()>& each = {}) {
    for (const Instant end = scheduler.now() + time; scheduler.now() < end;) {
      const SentFrame sent = spread(eu1, at(eu1).put(1000 + written++ % 50, "load"));
      in_flight.emplace_back(scheduler.now() + delay, sent);
      scheduler.run_for(100ms);
      for (; !in_flight.empty() && in_flight[0].first <= scheduler.now(); in_flight.pop_front())
        spread(us1, in_flight[0].second);
      if (each) each();
    }
  }
  /// The transfer requests that the three nodes from `first` on have received.
  unsigned requests(unsigned first, TransferKind of) {
    return at(first).requests[kind(of)] + at(first + 1).requests[kind(of)] +
           at(first + 2).requests[kind(of)];
  }
  Duration lag(unsigned id) { return at(id).repair().region_lags().at(id < us1 ? us : eu); }
  void check_converged() {
    for (unsigned id = eu2; id <= us3; ++id) {
      CAPTURE(id);
      if (at(id).running()) check_equal(at(eu1), at(id));
    }
  }

  sim::Scheduler scheduler{1};
  sim::Network network{scheduler, 2};
  cluster::FixedMetadata metadata;
  std::vector<std::unique_ptr<TransferHost>> hosts;
  std::deque<std::pair<Instant, SentFrame>> in_flight;
  unsigned written = 0;
};

/// Counts how often a value crosses the link.
struct Crossings {
  Crossings(Regions& regions, const std::string& value) : network(regions.network) {
    network.set_tap([this, value](NodeId from, NodeId to, PeerLane, std::string_view bytes) {
      if (network.site_of(from) != network.site_of(to) && bytes.contains(value)) ++count;
    });
  }
  ~Crossings() { network.set_tap({}); }

  sim::Network& network;
  unsigned count = 0;
};

TEST_CASE("after a cut, each missed value crosses the link once and deletes stay deleted",
          "[repair][regions]") {
  Regions t;
  t.start_repair();
  t.spread(us1, t.spread(eu1, t.at(eu1).put(0, "old")));
  t.cut();
  t.spread(eu1, t.at(eu2).put(1, "written in eu"));
  t.spread(us1, t.at(us3).remove(0));
  t.scheduler.run_for(10s);
  const Crossings crossings(t, "written in eu");
  t.network.heal();
  t.scheduler.run_for(10s);
  t.check_converged();
  CHECK(t.at(eu3).values(0).empty());
  CHECK(t.at(us3).values(1) == Values{"written in eu"});
  CHECK(crossings.count == 1);
}

TEST_CASE("the next replica fetches from another region if the first does not",
          "[repair][regions]") {
  Regions t;
  t.start_repair();
  SECTION("it is down") { t.at(us1).kill(); }
  SECTION("it is paused") { t.at(us1).repair().pause(true); }
  SECTION("it cannot use the link") {
    for (const unsigned id : {eu1, eu2, eu3}) t.network.cut(NodeId{us1}, NodeId{id});
  }
  const Crossings crossings(t, "written in eu");
  t.spread(eu1, t.at(eu1).put(1, "written in eu"));
  t.scheduler.run_for(15s);
  CHECK(t.at(us2).values(1) == Values{"written in eu"});
  CHECK(t.at(us3).values(1) == Values{"written in eu"});
  CHECK(crossings.count == 1);
}

TEST_CASE("peers wait for a first replica whose remote fetch takes long", "[repair][regions]") {
  Regions t;
  t.start_repair();
  t.network.set_site_link(0, 1, {40ms, 100'000});
  t.at(us1).kill();
  t.at(us1).bytes_per_second = 1000;
  t.at(us1).start();
  t.at(us1).repair().start();
  for (const unsigned id : {eu1, eu2, eu3}) {
    t.at(id).limits.keys = 1;
    t.restart(id);
  }
  t.scheduler.run_for(3s);
  for (unsigned key = 0; key < 20; ++key) t.spread(eu1, t.at(eu1).put(key, std::string(1000, 'v')));
  // The first replica has begun by then, and the others have not waited long enough yet.
  t.scheduler.run_for(6s);
  const unsigned opened = t.requests(eu1, TransferKind::open);
  REQUIRE(opened > 0);
  t.scheduler.run_for(9s);
  REQUIRE(t.at(us1).values(19).empty());
  CHECK(t.requests(eu1, TransferKind::open) == opened);
}

TEST_CASE("writes in flight on the link are not fetched", "[repair][regions]") {
  Regions t;
  t.start_repair();
  const Crossings fetched(t, "load");
  t.relay_for(10s, 100ms);
  CHECK(t.at(us1).repair().status(false).differing_arcs == 0);
  CHECK(t.at(eu1).repair().status(false).differing_arcs == 0);
  // A queue builds up.
  for (Duration delay = 200ms; delay < 5s; delay += 200ms) t.relay_for(1s, delay);
  CHECK(fetched.count == 0);
}

TEST_CASE("regions converge under load although their dot logs were truncated",
          "[repair][regions]") {
  Regions t;
  for (unsigned id = eu1; id <= us3; ++id) {
    t.at(id).kill();
    t.at(id).repair_limits.log_bytes = 1;
    t.at(id).repair_limits.log_interval = 1s;
    t.at(id).limits.keys = 8;
    t.at(id).start();
  }
  t.start_repair();
  for (unsigned key = 0; key < 40; ++key) t.spread(us1, t.spread(eu1, t.at(eu1).put(key, "old")));
  t.cut();
  for (unsigned key = 0; key < 40; key += 2) {
    t.spread(eu1, t.at(eu2).remove(key));
    t.spread(us1, t.at(us2).put(key + 1, "new"));
  }
  t.scheduler.run_for(20s);
  REQUIRE(t.at(eu1).rows(changes_table) == 0);
  DotSet missed = t.at(eu1).clock();
  missed.add(t.at(us1).clock());
  t.network.heal();
  t.relay_for(20s, 100ms);
  for (unsigned id = eu1; id <= us3; ++id) {
    CAPTURE(id);
    CHECK(t.at(id).clock().covers(missed));
    CHECK(t.at(id).values(2).empty());
    CHECK(t.at(id).values(3) == Values{"new"});
  }
  CHECK(t.at(us1).repair().status(false).arcs_streamed == 1);
  CHECK(t.lag(us3) < 1s);
  t.scheduler.run_for(10s);
  t.check_converged();
}

TEST_CASE("a node reports when another region has covered its writes", "[repair][regions]") {
  Regions t;
  t.start_repair();
  t.cut();
  t.spread(eu1, t.at(eu1).put(1, "v"));
  t.scheduler.run_for(5s);
  const DotSet dots = t.at(eu1).clock();
  CHECK_FALSE(t.at(eu1).repair().region_covers(arc1, us, dots));
  t.network.heal();
  t.scheduler.run_for(10s);
  CHECK(t.at(eu1).repair().region_covers(arc1, us, dots));
}

TEST_CASE("a node is not behind because of another region", "[repair][regions]") {
  Regions t;
  t.start_repair();
  t.cut();
  t.restart(us1);
  t.scheduler.run_for(10s);
  const auto any = [](NodeId) { return true; };
  CHECK_FALSE(t.at(us1).repair().lag().any_behind(any));
  CHECK_FALSE(t.at(us1).repair().startup_lag().any_behind(any));
  CHECK(t.at(us1).repair().remote_startup_lag().behind(arc1, any));
  t.network.heal();
  t.scheduler.run_for(10s);
  CHECK_FALSE(t.at(us1).repair().remote_startup_lag().behind(arc1, any));
}

TEST_CASE("the lag is zero when idle, and under a second under load", "[repair][regions]") {
  Regions t;
  t.start_repair();
  CHECK(t.lag(us2) == Duration());
  Duration worst{};
  const auto note = [&] { worst = std::max(worst, t.lag(us2)); };
  t.relay_for(5s, 100ms, note);
  t.at(eu3).kill();
  t.relay_for(10s, 100ms, note);
  CHECK(worst >= 80ms);
  CHECK(worst < 1s);
}

TEST_CASE("the lag grows during a cut, survives a restart, and ends with convergence",
          "[repair][regions]") {
  Regions t;
  t.start_repair();
  t.cut();
  const Instant cut_at = t.scheduler.now();
  t.spread(eu1, t.at(eu1).put(1, "v"));
  const auto check_lag = [&] {
    CHECK(t.lag(us1) > t.scheduler.now() - cut_at - 500ms);
    CHECK(t.lag(us1) < t.scheduler.now() - cut_at + 2s);
  };
  for (int step = 0; step < 6; ++step) {
    t.scheduler.run_for(5s);
    check_lag();
  }
  t.restart(us1);
  t.scheduler.run_for(1s);
  check_lag();
  t.network.heal();
  const auto has_arrived = [&] { return t.at(us1).repair().status(false).keys_repaired > 0; };
  for (int step = 0; step < 100 && !has_arrived(); ++step) {
    check_lag();
    t.scheduler.run_for(100ms);
  }
  t.scheduler.run_for(2s);
  CHECK(t.lag(us1) == Duration());
}

TEST_CASE("closing compares only the sealed dots of residual contexts", "[repair][regions]") {
  Regions t;
  DotSet sealed;
  sealed.add_closed({NodeId{eu3}, 1});
  const auto word = [&](unsigned id) {
    const Result<Agreement> agreement = t.at(id).run(t.at(id).repair().agree(sealed));
    REQUIRE(agreement);
    const auto found = std::ranges::find(agreement->arcs, arc1, &ArcAgreement::arc);
    REQUIRE(found != agreement->arcs.end());
    return *found;
  };
  t.at(us1).put(1, "v", DotSet{Dot{{NodeId{eu2}, 1}, 1}});
  REQUIRE_FALSE(t.at(us1).read(1).object.rest.empty());
  CHECK(word(us1) == word(eu1));
  t.at(us1).put(2, "v", DotSet{Dot{{NodeId{eu3}, 1}, 1}});
  CHECK_FALSE(word(us1) == word(eu1));
}

/// The parts with which a host refills its arcs.
struct Refilling {
  Refilling(Regions& t, unsigned id)
      : host(t.at(id)),
        loop(host.world().loop(0)),
        stores({{&loop, &host.home()}}, HomeMap(), 0),
        homes(stores, {{&host.source(), &host.receiver()}}),
        node{host.db(),  host.world().files(), "/db",   homes,
             t.metadata, loop.clock(),         host.id, closing} {
    REQUIRE(host.run(host.home().streams().forget_clock(arc1)));
  }
  bool refill() { return host.run(refill_arc(node, arc1)); }

  TransferHost& host;
  Loop& loop;
  Homes stores;
  TransferHomes homes;
  bool closing = false;
  RepairedNode node;
};

TEST_CASE("a rebuild needs only its own region, and counts globally once the link is back",
          "[repair][regions]") {
  Regions t;
  t.spread(us1, t.spread(eu1, t.at(eu1).put(0, "in both regions")));
  t.spread(us1, t.at(us1).put(1, "only in us"));
  t.cut();
  Refilling eu_node(t, eu2);
  RebuildMarker marker;
  marker.ranges.add(tokens_of(arc1));
  REQUIRE(write_rebuild_marker(eu_node.node.files, "/db", marker));
  RebuildGate gate;
  RateLimiter governor(eu_node.loop.clock(), 0);
  IndexBuilder indexes({eu_node.node.db, t.at(eu2).lane(), eu_node.loop, eu_node.node.metadata,
                        eu_node.stores, governor});
  RangeRebuild rebuild({eu_node.node, gate, eu_node.loop.peers(), t.at(eu2).lane(), indexes});
  REQUIRE(t.at(eu2).run(rebuild.load()));
  CHECK_FALSE(is_regional(eu_node.node));
  CHECK(t.at(eu2).run(rebuild.advance()));
  CHECK_FALSE(gate.covers(arc1));
  CHECK(gate.is_regional(arc1));
  CHECK(is_regional(eu_node.node));

  const Crossings crossings(t, "in both regions");
  t.network.heal();
  t.scheduler.run_for(10s);
  CHECK(t.at(eu2).run(rebuild.advance()));
  CHECK_FALSE(gate.is_regional(arc1));
  CHECK_FALSE(is_regional(eu_node.node));
  CHECK(t.at(eu2).values(1) == Values{"only in us"});
  CHECK(crossings.count == 0);
}

TEST_CASE("other regions do not replace the sources of a node's own region", "[repair][regions]") {
  Regions t;
  t.at(eu3).kill();
  CHECK_FALSE(Refilling(t, eu2).refill());
}

TEST_CASE("a refill does not wait for a replica that was declared lost", "[repair][regions]") {
  Regions t;
  t.at(eu1).put(1, "on the survivor");
  t.at(eu3).kill();
  cluster::ViewParts parts = t.metadata.view()->parts();
  for (cluster::Node& node : parts.nodes) node.lost = node.id == NodeId{eu3};
  t.metadata.set(cluster::View(std::move(parts)));
  CHECK(Refilling(t, eu2).refill());
  CHECK(t.at(eu2).values(1) == Values{"on the survivor"});
}

TEST_CASE("a region's only replica refills from a majority of another", "[repair][regions]") {
  Regions t({{eu, 3}, {us, 1}});
  t.spread(eu1, t.at(eu1).put(0, "on all of eu"));
  REQUIRE(t.at(eu3).deliver(t.at(eu2).put(1, "on a majority")));
  const Crossings crossings(t, "on all of eu");
  CHECK(Refilling(t, us1).refill());
  CHECK(t.at(us1).values(1) == Values{"on a majority"});
  CHECK(crossings.count == 1);
  t.at(eu2).kill();
  t.at(eu3).kill();
  CHECK_FALSE(Refilling(t, us1).refill());
}

TEST_CASE("each region scrubs its replicas and plants its canary during a cut",
          "[repair][regions]") {
  Regions t;
  for (unsigned id = eu1; id <= us3; ++id) {
    t.at(id).kill();
    t.at(id).scrub_schedule = {2s, 24h, 5s, 20s};
    t.at(id).start();
    t.at(id).start_scrub();
  }
  t.start_repair();
  t.cut();
  t.spread(us1, t.at(us1).put(1, "v"));
  Object object = t.at(us3).read(1).object;
  object.live[0].value = SharedBytes(std::string("corrupt"));
  engine::Batch batch;
  batch.put(data_table, key_of(1), encode_record(object));
  const auto committed = t.at(us3).db().commit_sync(std::move(batch), engine::Durability::disk);
  REQUIRE(committed);
  t.scheduler.run_for(1min);
  REQUIRE_FALSE(t.at(us1).findings.empty());
  CHECK(t.at(us1).findings[0].starts_with("bucket/k0000001 is different"));
  CHECK(t.at(us1).scrub().canary().passed);
  CHECK(t.at(eu1).scrub().canary().passed);
  CHECK(t.at(eu1).findings.empty());
}

TEST_CASE("the backlog counts expired values that cannot be dropped yet", "[repair][regions]") {
  Regions t;
  TransferHost& host = t.at(eu1);
  engine::Batch batch;
  for (unsigned key = 0; key < 40; ++key) {
    Object object;
    Sibling& value = object.live.emplace_back();
    value.dot = {{host.id, 1}, key + 1};
    value.expires = std::vector<WallTime>{0, 10, 20, 30}[key % 4];
    batch.put(data_table, key_of(key), encode_record(object));
  }
  const auto committed = host.db().commit_sync(std::move(batch), engine::Durability::disk);
  REQUIRE(committed);
  const auto expired = [&](const RegionBacklogQuery& query) {
    return sample_backlog(host.db(), query, [](ring::Token) { return 0.25; })->expired_values;
  };
  CHECK(expired({25, 0}) == 20);
  CHECK(expired({25, 15}) == 10);
  CHECK(expired({25, 0, 8}) == 16);
}

}  // namespace
}  // namespace ouro::kv::regions_test
