// Two attempts of a request count as one write on a busy key, also before the replicas have merged.
#include "runtime/backup_records.hpp"
#include "runtime/message_kinds.hpp"
#include "sim/run.hpp"
#include "sim/sim_frame.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::node::archive_read_test {
namespace {

using namespace std::chrono_literals;
using cluster::BucketType;
using Values = std::vector<std::string>;

constexpr NodeId away{1}, other{2};

/// A watched bucket "b" on three nodes, of which `away` is cut off. Nothing merges in the
/// background.
struct Partitioned {
  explicit Partitioned(BucketType of) : type(of), world(1) {
    REQUIRE(world.wait(30s, [this] { return world.serving().size() == 3; }));
    cluster::SetBucket set{"b", world.state(other)->defaults};
    set.properties.type = type;
    set.properties.watch = true;
    REQUIRE(world.carry_out(other, set, 30s));
    pass(130s);  // until the clocks are steady enough to evict by
    for (const NodeId at : world.serving()) REQUIRE(run(world.pause_hints(at, {}, true)));
    pause_repair(true);
    world.network().isolate(away);
    pass(5s);
  }

  void pass(Duration time) { world.scheduler().run_for(time); }

  template <class T>
  T run(Task<std::optional<T>> task) {
    return sim::run(world.scheduler(), sim::outside, std::move(task), 1min).value().value();
  }

  void pause_repair(bool paused) {
    for (const NodeId at : world.serving())
      REQUIRE(sim::run(world.scheduler(), world.machine(at).world().life(),
                       world.node(at).repair().pause(paused), 10s));
  }

  void write(NodeId at, const std::string& key, const std::string& request) {
    kv::WriteTerms terms;
    terms.idempotency_key = request;
    const unsigned w = at == away ? 1 : 2;
    if (type == BucketType::set) {
      REQUIRE(run(world.update_set(at, {{"b", key}, {"m"}, {}, w, {}, terms}, 3s)).has_value());
      return;
    }
    const std::string value = type == BucketType::counter ? "-3" : R"({"f":")" + request + "\"}";
    kv::Put put{{"b", key}, SharedBytes(value), "application/json", {}, {}, {}};
    put.w = w;
    put.terms = terms;
    if (type == BucketType::counter) put.update = kv::Update::add;
    if (type == BucketType::document) put.update = kv::Update::patch;
    const auto written = run(world.put(at, std::move(put), 3s));
    INFO(request + ": " + (written ? "" : written.error().detail));
    REQUIRE(written.has_value());
  }

  void crowd(NodeId at, const std::string& key, unsigned writes) {
    for (unsigned i = 0; i < writes; ++i) {
      write(at, key, std::to_string(++requests));
      pass(50ms);  // for the small simulated memtables to be flushed
    }
  }

  void remove(const std::string& key) {
    const kv::Remove request{{"b", key}, {}, {}, {}};
    REQUIRE(run(type == BucketType::set ? world.remove_set(other, request, 3s)
                                        : world.remove(other, request, 3s))
                .has_value());
  }

  Values get(NodeId at, const std::string& key, unsigned r) {
    const kv::Get request{{"b", key}, r, {}, r};
    const auto found = run(type == BucketType::set ? world.find_member(at, request, "m", 3s)
                                                   : world.get(at, request, 3s));
    REQUIRE(found.has_value());
    Values values;
    for (const kv::FoundValue& value : found->values) values.emplace_back(value.value.view());
    return values;
  }

  Values scan(kv::ListOrder order, unsigned r = 3) {
    kv::List request;
    request.bucket = "b";
    request.order = order;
    request.r = r;
    request.values = type != BucketType::set;
    const auto page = run(world.list(away, request, 5s));
    REQUIRE((page && !page->more));
    Values values;
    for (const kv::Listed& item : page->items) values.emplace_back(item.newest.value.view());
    return values;
  }

  Values backup() {
    const kv::RangeRead request{"b", world.node(away).metadata().view()->bucket("b").generation};
    const auto page = run(world.read_range(away, request, 10s));
    REQUIRE((page && page->cursor.empty() && page->missed.empty()));
    Values values;
    for (RecordIterator records(page->records); records.next();)
      for (const RecordValue& value : records.record().values) values.emplace_back(value.bytes);
    return values;
  }

  bool watch_finds_a_key() {
    const auto heard = run(world.watch(away, {"b", "", "0", {}}, 3s));
    return std::ranges::any_of(heard.events, &kv::ChangeEvent::exists);
  }

  /// Cuts off the first node whose archive `away` queries, before it can respond.
  void lose_first_lookup() {
    world.network().set_tap([this](NodeId from, NodeId to, PeerLane, std::string_view bytes) {
      if (lost_lookup || from != away) return;
      const auto frame = sim::decode_frame(bytes);
      if (!frame || frame->header.kind != static_cast<std::uint16_t>(kv::ArchiveKind::lookup))
        return;
      lost_lookup = true;
      world.scheduler().get_executor().execute([this, to] { world.network().isolate(to); });
    });
  }

  bool lost_lookup = false;
  BucketType type;
  SimCluster world;
  unsigned requests = 0;
};

TEST_CASE("readers apply the archive to attempts that no replica has merged", "[archive]") {
  const BucketType type =
      GENERATE(BucketType::value, BucketType::document, BucketType::counter, BucketType::set);
  CAPTURE(static_cast<int>(type));
  const bool counts = type == BucketType::counter;
  Partitioned t(type);
  // A GET repairs its key, so each has its own.
  const Values keys{"remote archive", "local archive", "scanned"};
  for (const std::string& key : keys)
    for (const NodeId at : {away, other}) t.write(at, key, "retried");
  t.pass(70s);
  for (const std::string& key : keys) {
    t.crowd(other, key, 12);
    if (!counts) t.remove(key);
  }
  t.world.network().heal();
  t.pass(20s);
  REQUIRE(t.get(away, "scanned", 1).size() == 1);

  const auto expected = [counts](std::size_t size) { return Values(counts ? size : 0, "-39"); };
  CHECK(t.backup() == expected(3));
  CHECK(t.watch_finds_a_key() == counts);
  CHECK(t.get(away, "remote archive", 2) == expected(1));
  CHECK(t.get(other, "local archive", 3) == expected(1));
  CHECK(t.scan(kv::ListOrder::token) == expected(3));
  CHECK(t.scan(kv::ListOrder::best) == expected(3));
}

TEST_CASE("readers fail over from a replica that stops before the archive lookup", "[archive]") {
  Partitioned t(BucketType::counter);
  for (const NodeId at : {away, other}) t.write(at, "k", "retried");
  t.pass(70s);
  for (int i = 0; i < 12; ++i) t.write(other, "k", std::to_string(i));
  t.world.network().heal();
  t.pass(20s);
  t.lose_first_lookup();
  SECTION("a strict read") { CHECK(t.get(away, "k", 2) == Values{"-39"}); }
  SECTION("a scan") { CHECK(t.scan(kv::ListOrder::token, 2) == Values{"-39"}); }
  CHECK(t.lost_lookup);
}

TEST_CASE("an add counts once although both sides have archived it", "[archive]") {
  Partitioned t(BucketType::counter);
  for (const NodeId at : {away, other}) t.write(at, "k", "retried");
  // Enough to evict by number, whatever time the isolated node goes by.
  for (const NodeId at : {away, other}) t.crowd(at, "k", 260);
  t.world.network().heal();
  t.pass(20s);
  SECTION("after anti-entropy") {}
  SECTION("after a read repair and a restart") {
    REQUIRE(t.get(away, "k", 3) == Values{"-1566"});
    for (const NodeId at : t.world.serving()) {
      t.world.kill(at);
      t.world.start(at);
    }
    REQUIRE(t.world.wait(30s, [&t] { return t.world.serving().size() == 3; }));
  }
  t.pause_repair(false);
  t.pass(30s);
  for (const NodeId at : t.world.serving()) CHECK(t.get(at, "k", 1) == Values{"-1563"});
  t.write(other, "k", "later");
  CHECK(t.get(away, "k", 3) == Values{"-1566"});
}

}  // namespace
}  // namespace ouro::node::archive_read_test
