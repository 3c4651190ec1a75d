// Later writes replace earlier ones, also through a coordinator that has missed those.
#include "kv/coordinator/pending_write.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/wire/wire.hpp"
#include "tests/node/disk_probe.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node::write_order_test {
namespace {

using namespace std::chrono_literals;
using Values = std::vector<std::string>;

constexpr NodeId n1{1}, n2{2}, n3{3};

kv::WriteOrder put_of(const std::string& value) {
  kv::WriteOrder order;
  order.name = {"b", "k"};
  order.value = SharedBytes(std::string(value));
  order.content_type = "text/plain";
  return order;
}

kv::WriteOrder delete_of() {
  kv::WriteOrder order;
  order.name = {"b", "k"};
  order.removes = true;
  return order;
}

kv::WriteOrder strict(kv::WriteOrder order) {
  order.terms.pw = 2;
  return order;
}

kv::WriteOrder keyed(kv::WriteOrder order, const std::string& key) {
  order.terms.idempotency_key = key;
  return order;
}

template <class T>
T succeeded(const kv::Outcome<T>& outcome) {
  INFO((outcome ? "" : outcome.error().detail));
  REQUIRE(outcome.has_value());
  return *outcome;
}

/// Three replicas of one key. Writes are forwarded to the coordinator that the test chooses.
struct Replicas {
  using Pending = std::shared_ptr<const std::optional<Result<Message>>>;

  explicit Replicas(std::uint64_t seed = 1) : cluster(seed) {
    REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
    cluster.scheduler().run_for(3s);
  }

  Pending begin(NodeId coordinator, kv::WriteOrder order) {
    const NodeId origin = coordinator == n3 ? n2 : n3;
    order.epoch = cluster.node(origin).metadata().view()->epoch();
    order.last_resort = true;
    sim::SimWorld& world = cluster.machine(origin).world();
    Loop& loop = world.loop(0);
    return sim::start(cluster.scheduler(), world.life(),
                      loop.peers().call(coordinator, PeerLane::foreground, kv::encode(order),
                                        loop.clock().now() + 3s));
  }
  kv::Outcome<kv::Written> end(const Pending& pending) {
    REQUIRE(cluster.scheduler().run_until([&] { return pending->has_value(); }, 10s));
    const Result<Message>& reply = pending->value();
    REQUIRE(reply.has_value());
    const auto outcome = kv::decode_write_reply(*reply);
    REQUIRE(outcome.has_value());
    return *outcome;
  }
  kv::Outcome<kv::Written> write(NodeId coordinator, kv::WriteOrder order) {
    return end(begin(coordinator, std::move(order)));
  }
  /// Acknowledged by n2 and n3. Its frame reaches n1 a second later.
  kv::Written write_past_n1(kv::WriteOrder order) {
    cluster.network().clog(n2, n1, 1s);
    return succeeded(write(n2, std::move(order)));
  }

  Values values(NodeId at, unsigned r) {
    const auto outcome =
        sim::run(cluster.scheduler(), sim::outside, cluster.get(at, {"b", "k"}, r, 3s), 10s);
    const kv::Found found = succeeded(outcome.value().value());
    Values values;
    for (const kv::FoundValue& value : found.values) values.emplace_back(value.value.view());
    std::ranges::sort(values);
    return values;
  }
  Values converged() {
    REQUIRE(cluster.wait(1min, [&] { return cluster.whole(); }));
    return values(n1, 3);
  }
  bool has_repeated(NodeId node) {
    const DiskProbe probe{cluster, node};
    REQUIRE(probe.says("/metrics", "\nouro_repeated_writes_total "));
    return !probe.says("/metrics", "\nouro_repeated_writes_total 0\n");
  }

  SimCluster cluster;
};

TEST_CASE("a write without a context replaces one that its coordinator has missed", "[order]") {
  const bool removes = GENERATE(false, true);
  const std::string kind = GENERATE("default", "strict", "keyed");
  CAPTURE(removes, kind);
  Replicas t;
  t.write_past_n1(put_of("old"));
  kv::WriteOrder order = removes ? delete_of() : put_of("new");
  if (kind == "strict") order = strict(order);
  if (kind == "keyed") order = keyed(order, "second");
  const kv::Written written = succeeded(t.write(n1, order));
  CHECK(written.existed);
  CHECK(written.siblings == (removes ? 0 : 1));
  const Values left = removes ? Values{} : Values{"new"};
  CHECK(t.values(n3, 2) == left);
  CHECK(t.converged() == left);
  CHECK(t.has_repeated(n1) == (kind == "default"));
}

TEST_CASE("overlapping writes through one coordinator are not repeated", "[order]") {
  Replicas t;
  t.cluster.network().set_quality({.least = 1ms, .most = 80ms});
  std::vector<Replicas::Pending> writes;
  for (int i = 0; i < 50; ++i) {
    writes.push_back(t.begin(n1, i % 5 == 2 ? delete_of() : put_of(std::to_string(i))));
    t.cluster.scheduler().run_for(2ms);
  }
  for (const Replicas::Pending& write : writes) CHECK(t.end(write).has_value());
  CHECK(t.converged().size() <= 1);
  CHECK_FALSE(t.has_repeated(n1));
}

TEST_CASE("concurrent puts through different coordinators do not remove each other", "[order]") {
  Replicas t;
  t.cluster.network().set_quality({.least = 1ms, .most = 80ms});
  for (int round = 0; round < 20; ++round) {
    CAPTURE(round);
    const std::string name = "round " + std::to_string(round);
    std::vector<Replicas::Pending> writes;
    for (const NodeId node : {n1, n2, n3}) writes.push_back(t.begin(node, put_of(name)));
    for (const Replicas::Pending& write : writes) REQUIRE(t.end(write).has_value());
    const Values left = t.values(n1, 3);
    CHECK_FALSE(left.empty());
    CHECK(left == Values(left.size(), name));
  }
  CHECK(t.has_repeated(n1));
}

TEST_CASE("a repeat that is rejected is indeterminate", "[order]") {
  kv::writing::PendingWrite write(put_of("new"), Instant(), true);
  write.repeats = true;
  write.finish(kv::local_failure({ErrorCode::no_space, "the disk is full"}));
  const kv::Failure failure = write.outcome.value().error();
  CHECK(failure.indeterminate);
  CHECK(failure.retryable);
  CHECK_FALSE(kv::writing::is_unfit(failure));  // or the origin would try another coordinator
}

TEST_CASE("a strict write that cannot read a majority does nothing", "[order]") {
  Replicas t;
  succeeded(t.write(n1, put_of("old")));
  REQUIRE(t.converged() == Values{"old"});
  kv::Put put{{"b", "k"}, SharedBytes(std::string("new")), "text/plain", {}, {}, {}};
  put.terms.pw = 2;
  const NodeId first =
      kv::place(t.cluster.node(n1).metadata().view(), put.name).replicas.writes.front();
  t.cluster.network().stall(first, 1500ms);
  const auto outcome =
      sim::run(t.cluster.scheduler(), sim::outside, t.cluster.put(first, put, 1s), 10s);
  REQUIRE(outcome.value().value().has_error());
  CHECK_FALSE(outcome.value().value().error().indeterminate);
  t.cluster.scheduler().run_for(3s);
  CHECK(t.converged() == Values{"old"});
}

TEST_CASE("a retry does not undo a write whose coordinator never had the first attempt",
          "[order]") {
  const bool removes = GENERATE(false, true);
  const bool restarts = GENERATE(false, true);
  CAPTURE(removes, restarts);
  Replicas t;
  t.cluster.network().isolate(n1);
  t.cluster.scheduler().run_for(5s);
  const kv::WriteOrder first = keyed(put_of("paid"), "first");
  const kv::Written written = succeeded(t.write(n2, first));
  const std::optional<std::string> context = written.context;
  auto replacing =
      removes
          ? t.cluster.remove(n1, kv::Remove{first.name, context, 1, {}}, 3s)
          : t.cluster.put(
                n1, kv::Put{first.name, SharedBytes(std::string("sent")), "", context, 1, {}}, 3s);
  succeeded(
      sim::run(t.cluster.scheduler(), sim::outside, std::move(replacing), 10s).value().value());
  // The replicas that have the record then get the write before they may mint dots.
  for (const NodeId node : {n2, n3})
    if (restarts) t.cluster.kill(node);
  t.cluster.network().heal();
  for (const NodeId node : {n2, n3})
    if (restarts) t.cluster.start(node);
  REQUIRE(t.cluster.wait(30s, [&] { return t.cluster.serving().size() == 3; }));
  const Values left = removes ? Values{} : Values{"sent"};
  REQUIRE(t.converged() == left);
  for (const NodeId node : {n1, n2, n3})
    CHECK(succeeded(t.write(node, first)).etag == written.etag);
  CHECK(t.converged() == left);
}

}  // namespace
}  // namespace ouro::node::write_order_test
