// A write that was delayed, on a paused node or elsewhere, does not replace what came after it.
#include "client/sdk/write_session.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/sessions.hpp"
#include "kv/wire/wire.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/typed_buckets.hpp"
#include "tests/support/catch.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node::late_write_test {
namespace {

using namespace std::chrono_literals;
using Response = std::optional<kv::Outcome<kv::Written>>;

kv::Put value_put(std::string value) {
  return {{"b", "k"}, SharedBytes(std::move(value)), "text/plain", {}, {}, {}};
}

enum class Kind : std::uint8_t { value, deleted, document, counter };

/// The key of each kind, and write number `number` of it. Number 0 of Kind::deleted is a delete.
kv::Put write_of(Kind kind, unsigned number) {
  const std::string text = std::to_string(number);
  if (kind == Kind::value) return value_put(text);
  if (kind == Kind::deleted) return value_put(number == 0 ? "" : text);
  kv::Put put = value_put(kind == Kind::counter ? "1" : R"({"f":)" + text + "}");
  put.name.bucket = kind == Kind::counter ? "counters" : "documents";
  put.update = kind == Kind::counter ? kv::Update::add : kv::Update::patch;
  return put;
}

/// What the key holds after the writes 0 to `last`, each applied once and in this order.
std::string expected(Kind kind, unsigned last) {
  if (kind == Kind::counter) return std::to_string(last + 1);
  return std::string(write_of(kind, last).value.view());
}

kv::Put keyed(kv::Put put, const sdk::Session& session, kv::Attempt attempt = kv::Attempt::first) {
  put.terms.idempotency_key = sdk::WriteAttempts(session).key();
  put.terms.attempt = attempt;
  return put;
}

/// A cluster in which every clock has been steady for long enough to evict by it.
struct Cluster {
  explicit Cluster(bool is_sloppy = false) : world(1, {.sloppy = is_sloppy}) {
    REQUIRE(world.wait(30s, [this] { return world.serving().size() == 3; }));
    REQUIRE(create_typed_buckets(world));
    cluster::SetBucket values{"b", world.state(NodeId{1})->defaults};
    values.properties.conflicts = cluster::Conflicts::lww;
    REQUIRE(world.carry_out(NodeId{1}, values, 30s));
    pass(130s);
  }

  void pass(Duration time) { world.scheduler().run_for(time); }

  /// The key's primaries. The first coordinates what other nodes receive.
  std::vector<NodeId> replicas(const kv::KeyName& name) {
    const kv::Placed placed = kv::place(world.node(NodeId{1}).metadata().view(), name);
    return {placed.replicas.writes.begin(), placed.replicas.writes.end()};
  }

  /// An empty value stands for a delete.
  Task<Response> send(NodeId at, kv::Put request, Duration time) {
    if (!request.value.empty()) return world.put(at, std::move(request), time);
    return world.remove(at, {request.name, {}, request.w, {}, request.terms}, time);
  }
  Response put(NodeId at, kv::Put request, Duration time = 1s) {
    return sim::run(world.scheduler(), sim::outside, send(at, std::move(request), time), 2min)
        .value();
  }

  /// Forwards the write from `origin` to the replica `to`. Returns whether it succeeded.
  bool coordinate(NodeId origin, NodeId to, const kv::Put& put) {
    kv::Mutation order;
    order.epoch = world.node(origin).metadata().view()->epoch();
    order.name = put.name;
    order.value = put.value;
    order.content_type = put.content_type;
    order.terms = put.terms;
    order.update = put.update;
    sim::SimWorld& machine = world.machine(origin).world();
    Loop& loop = machine.loop(0);
    const Instant deadline = loop.clock().now() + 500ms;
    const auto reply =
        sim::run(world.scheduler(), machine.life(),
                 loop.peers().call(to, PeerLane::foreground, kv::encode(order), deadline), 1s);
    if (!reply || !*reply) return false;
    const Result<kv::Outcome<kv::Written>> outcome = kv::decode_write_reply(**reply);
    return outcome && outcome->has_value();
  }

  sdk::Session new_session() { return {++sessions, world.clock().wall()}; }

  /// The writes `first` to `last`, each in a session of its own.
  void crowd(NodeId at, Kind kind, unsigned first, unsigned last) {
    for (unsigned number = first; number <= last; ++number) {
      const Response response = put(at, keyed(write_of(kind, number), new_session()), 3s);
      REQUIRE((response && response->has_value()));
    }
  }

  /// The value once the replicas have converged; "absent" if there is none.
  std::string settled(const kv::KeyName& name) {
    pass(10s);
    REQUIRE(world.wait(2min, [this] { return world.whole(); }));
    const auto read =
        sim::run(world.scheduler(), sim::outside, world.get(NodeId{1}, name, 3, 3s), 10s);
    const kv::Outcome<kv::Found> outcome = read.value().value();
    REQUIRE(outcome.has_value());
    const kv::Found& found = *outcome;
    return found.values.empty() ? "absent" : std::string(found.values.front().value.view());
  }

  SimCluster world;
  std::uint64_t sessions = 0;
};

bool succeeded(const Response& response) { return response && response->has_value(); }

TEST_CASE("a forwarded write that arrives after its deadline is not applied", "[late]") {
  Cluster t;
  const std::vector<NodeId> replicas = t.replicas({"b", "k"});
  const NodeId origin = replicas[1];
  t.world.network().clog(origin, replicas[0], 1500ms);
  const Response first = t.put(origin, value_put("old"), 200ms);
  REQUIRE(first);
  REQUIRE((!*first && first->error().indeterminate));
  REQUIRE(succeeded(t.put(replicas[2], value_put("new"), 500ms)));
  CHECK(t.settled({"b", "k"}) == "new");
}

TEST_CASE("a coordinator whose clock is past the deadline gets the write again", "[late]") {
  Cluster t;
  const std::vector<NodeId> replicas = t.replicas({"b", "k"});
  // Within the tolerance, so the node keeps to its own clock.
  t.world.machine(replicas[0]).wall().jump(400ms);
  t.pass(5s);
  CHECK(succeeded(t.put(replicas[1], value_put("value"), 300ms)));
  CHECK(t.settled({"b", "k"}) == "value");
}

bool is_too_old(const Response& response) {
  return response && !*response && response->error().code == kv::FailureCode::attempt_too_old &&
         !response->error().indeterminate;
}

TEST_CASE("an attempt is not applied again after its record was evicted", "[late]") {
  const Kind kind = GENERATE(Kind::value, Kind::deleted, Kind::document, Kind::counter);
  CAPTURE(static_cast<int>(kind));
  Cluster t;
  const kv::Put request = keyed(write_of(kind, 0), t.new_session());
  const std::vector<NodeId> replicas = t.replicas(request.name);
  REQUIRE(succeeded(t.put(replicas[1], request)));
  t.crowd(replicas[1], kind, 1, 12);
  t.pass(70s);
  t.crowd(replicas[1], kind, 13, 14);

  const Response late = t.put(replicas[2], request);
  REQUIRE(is_too_old(late));
  // The birth that the rejection offers is accepted.
  CHECK(succeeded(
      t.put(replicas[2], keyed(write_of(kind, 15), {++t.sessions, late->error().birth}))));
  CHECK(t.settled(request.name) == expected(kind, 15));
}

TEST_CASE("an attempt is not applied again after a later request of its session", "[late]") {
  const Kind kind = GENERATE(Kind::value, Kind::deleted, Kind::document, Kind::counter);
  CAPTURE(static_cast<int>(kind));
  Cluster t;
  sdk::Session session = t.new_session();
  const kv::Put request = keyed(write_of(kind, 0), session);
  for (unsigned number = 0; number <= 3; ++number, ++session.birth)
    REQUIRE(succeeded(t.put(NodeId{1}, keyed(write_of(kind, number), session))));
  CHECK(is_too_old(t.put(NodeId{2}, request)));
  CHECK(t.settled(request.name) == expected(kind, 3));
}

// An increment that evicts a record would raise the horizon again by itself.
TEST_CASE("an increment that evicts nothing passes on the horizon of the key", "[late]") {
  Cluster t;
  const kv::Put request = keyed(write_of(Kind::counter, 0), t.new_session());
  REQUIRE(succeeded(t.put(NodeId{1}, request)));
  t.pass(70s);
  t.crowd(NodeId{1}, Kind::counter, 1, 12);
  REQUIRE(succeeded(t.put(NodeId{1}, write_of(Kind::counter, 13))));
  CHECK(is_too_old(t.put(NodeId{2}, request)));
  CHECK(t.settled(request.name) == expected(Kind::counter, 13));
}

TEST_CASE("a delete passes on the horizon of the key", "[late]") {
  Cluster t;
  const kv::Put request = keyed(value_put("old"), t.new_session());
  REQUIRE(succeeded(t.put(NodeId{1}, request)));
  t.pass(70s);
  t.crowd(NodeId{1}, Kind::value, 1, 12);
  REQUIRE(succeeded(t.put(NodeId{1}, value_put(""))));
  CHECK(is_too_old(t.put(NodeId{2}, request)));
  CHECK(t.settled(request.name) == "absent");
}

TEST_CASE("a first attempt that waited on a paused node for minutes changes no busy key",
          "[late]") {
  const Kind kind = GENERATE(Kind::value, Kind::counter);
  CAPTURE(static_cast<int>(kind));
  Cluster t;
  const sdk::Session session = t.new_session();
  const kv::Put first = keyed(write_of(kind, 0), session);
  const std::vector<NodeId> replicas = t.replicas(first.name);
  const Instant resumes = t.world.clock().now() + 3min;
  t.world.machine(replicas[0]).pause(3min);
  t.pass(5s);
  REQUIRE(succeeded(t.put(replicas[1], keyed(first, session, kv::Attempt::retry))));
  constexpr unsigned last = kv::receipts_max + 20;
  t.crowd(replicas[1], kind, 1, last);
  t.world.network().isolate(replicas[0]);
  t.pass(resumes - t.world.clock().now() + 5s);

  // It must not go by its own replica, even if that would be its quorum.
  kv::Put alone = first;
  alone.w = 1;
  const Response cut_off = t.put(replicas[0], alone);
  CHECK((cut_off && !*cut_off && !cut_off->error().indeterminate));
  t.world.network().heal();
  t.pass(5s);
  CHECK(succeeded(t.put(replicas[0], first)));
  CHECK(t.settled(first.name) == expected(kind, last));
}

kv::Put opaque(kv::Put put, unsigned number) {
  put.terms.idempotency_key = "request-" + std::to_string(number);
  return put;
}

TEST_CASE("a busy key remembers an opaque key, also through a replica that missed it",
          "[archive]") {
  const Kind kind = GENERATE(Kind::value, Kind::deleted, Kind::document, Kind::counter);
  CAPTURE(static_cast<int>(kind));
  Cluster t;
  const kv::Put first = opaque(write_of(kind, 0), 0);
  const std::vector<NodeId> replicas = t.replicas(first.name);
  t.world.kill(replicas[0]);
  t.pass(5s);
  // Hints would show the returning replica every record.
  for (const NodeId at : {replicas[1], replicas[2]})
    REQUIRE(sim::run(t.world.scheduler(), sim::outside, t.world.pause_hints(at, {}, true), 10s));
  constexpr unsigned last = kv::receipts_max + 20;
  for (unsigned number = 0; number <= last; ++number)
    REQUIRE(succeeded(t.put(replicas[1], opaque(write_of(kind, number), number))));
  t.world.start(replicas[0]);
  t.pass(30s);
  REQUIRE(t.coordinate(replicas[1], replicas[0], opaque(write_of(kind, 1), 1)));
  for (const NodeId node : replicas) {
    t.world.kill(node);
    t.world.start(node);
  }
  t.pass(kind == Kind::counter ? 9min : 1min);
  CHECK(succeeded(t.put(replicas[2], first)));
  kv::Put other = first;
  other.value = SharedBytes(std::string(kind == Kind::document ? "{}" : "7"));
  const Response reused = t.put(replicas[2], other);
  CHECK((reused && !*reused && reused->error().code == kv::FailureCode::key_reused));
  for (const NodeId at : replicas)
    REQUIRE(sim::run(t.world.scheduler(), sim::outside, t.world.pause_hints(at, {}, false), 10s));
  CHECK(t.settled(first.name) == expected(kind, last));
}

TEST_CASE("a replica that lacks the key finds an opaque key in the archive of another",
          "[archive]") {
  Cluster t;
  const kv::Put first = opaque(write_of(Kind::value, 0), 0);
  const std::vector<NodeId> replicas = t.replicas(first.name);
  for (const NodeId at : replicas) {
    REQUIRE(sim::run(t.world.scheduler(), sim::outside, t.world.pause_hints(at, {}, true), 10s));
    REQUIRE(sim::run(t.world.scheduler(), t.world.machine(at).world().life(),
                     t.world.node(at).repair().pause(true), 10s));
  }
  t.world.network().isolate(replicas[0]);
  t.pass(5s);
  for (unsigned number = 0; number <= kv::receipts_max + 20; ++number)
    REQUIRE(succeeded(t.put(replicas[1], opaque(write_of(Kind::value, number), number))));
  t.world.network().heal();
  t.pass(5s);
  CHECK_FALSE(t.coordinate(replicas[1], replicas[0], opaque(write_of(Kind::value, 7), 0)));
  CHECK(t.coordinate(replicas[1], replicas[0], first));
}

TEST_CASE("a scan shows two attempts as one write, before and after they are merged",
          "[attempts]") {
  const bool deleted = GENERATE(false, true);
  Cluster t;
  kv::Put first = opaque(value_put("v"), 0);
  first.name.bucket = "plain";
  first.w = 1;
  const std::vector<NodeId> replicas = t.replicas(first.name);
  t.world.network().isolate(replicas[0]);
  t.pass(5s);
  REQUIRE(succeeded(t.put(replicas[0], first)));
  REQUIRE(succeeded(t.put(replicas[1], first)));
  first.value = SharedBytes();
  if (deleted) REQUIRE(succeeded(t.put(replicas[1], opaque(first, 1))));
  t.world.network().heal();
  kv::List scan;
  scan.bucket = "plain";
  scan.order = kv::ListOrder::token;
  scan.r = 3;
  unsigned pages = 0;
  for (int round = 0; round < 200; ++round) {
    t.pass(50ms);
    const auto page =
        sim::run(t.world.scheduler(), sim::outside, t.world.list(replicas[1], scan, 3s), 10s)
            .value();
    if (!page || !*page) continue;
    ++pages;
    REQUIRE((*page)->items.size() == (deleted ? 0U : 1U));
    if (!deleted) REQUIRE((*page)->items.front().siblings == 1);
  }
  CHECK(pages > 0);
}

TEST_CASE("an archived record cancels an attempt that was cut off", "[archive]") {
  const Kind kind = GENERATE(Kind::value, Kind::document, Kind::counter);
  CAPTURE(static_cast<int>(kind));
  Cluster t;
  kv::Put first = opaque(write_of(kind, 0), 0);
  const std::vector<NodeId> replicas = t.replicas(first.name);
  t.world.network().isolate(replicas[0]);
  t.pass(5s);
  first.w = 1;
  REQUIRE(succeeded(t.put(replicas[0], first)));
  constexpr unsigned last = kv::receipts_max + 20;
  for (const NodeId at : {replicas[1], replicas[2]})
    REQUIRE(sim::run(t.world.scheduler(), sim::outside, t.world.pause_hints(at, {}, true), 10s));
  for (unsigned number = 0; number <= last; ++number)
    REQUIRE(succeeded(t.put(replicas[1], opaque(write_of(kind, number), number))));
  first.value = SharedBytes();
  if (kind != Kind::counter) REQUIRE(succeeded(t.put(replicas[1], opaque(first, last + 1))));
  t.world.network().heal();
  t.pass(30s);
  for (const NodeId at : replicas)
    REQUIRE(sim::run(t.world.scheduler(), sim::outside, t.world.pause_hints(at, {}, false), 10s));
  CHECK(t.settled(first.name) == (kind == Kind::counter ? expected(kind, last) : "absent"));
}

TEST_CASE("the record of a retry cancels a first attempt that returns after minutes", "[late]") {
  const Kind kind = GENERATE(Kind::value, Kind::counter);
  CAPTURE(static_cast<int>(kind));
  Cluster t;
  const sdk::Session session = t.new_session();
  const kv::KeyName name = write_of(kind, 0).name;
  const std::vector<NodeId> replicas = t.replicas(name);
  t.world.network().isolate(replicas[0]);
  t.pass(5s);
  kv::Put first = keyed(write_of(kind, 0), {session.id, t.world.clock().wall()});
  first.w = 1;
  REQUIRE(succeeded(t.put(replicas[0], first)));
  first.w.reset();
  first.terms.attempt = kv::Attempt::retry;
  REQUIRE(succeeded(t.put(replicas[1], first)));
  t.crowd(replicas[1], kind, 1, 12);
  t.pass(3min);
  t.crowd(replicas[1], kind, 13, 14);
  // An older timestamp would hide the value in any case, so it is the delete that counts.
  if (kind == Kind::value) REQUIRE(succeeded(t.put(replicas[1], value_put(""))));
  t.world.network().heal();
  CHECK(t.settled(name) == (kind == Kind::value ? "absent" : expected(kind, 14)));
}

TEST_CASE("the record of a retry is released once all members have synchronized", "[late]") {
  Cluster t;
  const kv::Put retry = keyed(value_put("old"), t.new_session(), kv::Attempt::retry);
  REQUIRE(succeeded(t.put(NodeId{1}, retry)));
  t.pass(70s);
  t.crowd(NodeId{1}, Kind::value, 1, 12);
  CHECK(succeeded(t.put(NodeId{2}, retry)));
  t.pass(8min);
  t.crowd(NodeId{1}, Kind::value, 13, 14);
  CHECK(is_too_old(t.put(NodeId{2}, retry)));
}

TEST_CASE("a pause after its lookup does not make a patch newer", "[late]") {
  const bool is_sloppy = GENERATE(false, true);
  CAPTURE(is_sloppy);
  Cluster t(is_sloppy);
  const sdk::Session session = t.new_session();
  const kv::Put first = keyed(write_of(Kind::document, 0), session);
  const std::vector<NodeId> replicas = t.replicas(first.name);
  // Only the third replica responds to the lookup, at once, and its response takes a second. What
  // the second one sends takes longer.
  t.world.network().clog(replicas[2], replicas[0], 1s);
  t.world.network().clog(replicas[1], replicas[0], 1500ms);
  const auto delayed =
      sim::start(t.world.scheduler(), sim::outside, t.send(replicas[0], first, 5s));
  t.pass(50ms);
  // As the second replica would coordinate them if it had given up on the first.
  if (GENERATE(false, true))
    REQUIRE(t.coordinate(replicas[2], replicas[1], keyed(first, session, kv::Attempt::retry)));
  const kv::Put later = keyed(write_of(Kind::document, 1), t.new_session());
  REQUIRE(t.coordinate(replicas[2], replicas[1], later));
  t.pass(200ms);
  // A write of another key advances the clock of the first replica.
  kv::Put other = value_put("other");
  other.w = 1;
  while (t.replicas(other.name).front() != replicas[0]) other.name.key += 'k';
  REQUIRE(succeeded(t.put(replicas[0], other)));
  REQUIRE(!delayed->has_value());
  t.pass(5s);
  REQUIRE(delayed->has_value());
  CHECK(t.settled(first.name) == expected(Kind::document, 1));
}

TEST_CASE("a full archive rejects opaque keys instead of forgetting them", "[archive]") {
  SimCluster world(1, {.nodes = 1});  // with the smallest archive, for 32,768 records
  REQUIRE(world.wait(30s, [&] { return world.serving().size() == 1; }));
  REQUIRE(create_typed_buckets(world));
  world.scheduler().run_for(130s);
  const auto add = [&](const std::string& key, std::string request) {
    kv::Put put = write_of(Kind::counter, 0);
    put.name.key = key;
    put.terms.idempotency_key = std::move(request);
    world.scheduler().run_for(5ms);
    return sim::run(world.scheduler(), sim::outside, world.put(NodeId{1}, put, 3s), 1min)->value();
  };
  unsigned added = 0;
  while (added < 40'000 && add("busy", std::to_string(added))) ++added;
  CHECK((added > 28'000 && added < 32'768));
  CHECK(add("busy", "new").error().detail.contains("Idempotency-Key"));
  CHECK(add("busy", "0").has_value());
  CHECK(add("quiet", "new").has_value());
  const sdk::Session session{1, world.clock().wall()};
  CHECK(add("busy", sdk::WriteAttempts(session).key()).has_value());
  world.scheduler().run_for(11min);
  CHECK(add("busy", "new").has_value());
  const auto sum = sim::run(world.scheduler(), sim::outside,
                            world.get(NodeId{1}, {"counters", "busy"}, 1, 3s), 10s);
  CHECK(sum->value()->values.at(0).value.view() == std::to_string(added + 2));
}

}  // namespace
}  // namespace ouro::node::late_write_test
