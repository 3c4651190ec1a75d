// Relayed calls between three simulated machines. n1 and n3 are the ends of the broken link.
#include "cluster/relay/relay_peers.hpp"
#include "cluster/relay/relay_world.hpp"
#include "runtime/not_served.hpp"
#include "sim/machine.hpp"
#include "sim/run.hpp"

#include "runtime/bulk_call.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::relay_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};
constexpr std::uint16_t mirror_kind = 1, hang_kind = 2, decline_kind = 3;

Message request_of(std::uint16_t kind) { return {kind, "meta", {SharedBytes("attachment")}}; }

/// Records requests, and treats each as its kind says.
struct Recorder final : PeerHandler {
  explicit Recorder(Clock& own_clock) : clock(own_clock) {}
  Task<Message> answer(NodeId from, Message request, Instant deadline) override {
    senders.push_back(from);
    time_left = deadline - clock.now();
    if (request.kind == hang_kind) co_await sleep_until(clock, deadline + 1s);
    if (request.kind == decline_kind) co_return not_served();
    co_return request;
  }
  Clock& clock;
  std::vector<NodeId> senders;
  Duration time_left{};
};

struct Host {
  explicit Host(World& direct) : world(direct), data(direct.loop(0).clock()), control(data.clock) {}
  RelayWorld world;
  Recorder data;
  Recorder control;
};

struct Triangle {
  Triangle() {
    for (const NodeId id : {n1, n2, n3}) {
      machines[id] = std::make_unique<sim::Machine>(scheduler, network, id, 1);
      sim::SimWorld& world = machines[id]->boot();
      world.start_now({7, id, 1});
      hosts[id] = std::make_unique<Host>(world);
      Host& host = *hosts[id];
      sim::spawn(scheduler, world.life(), host.world.start(id));
      host.world.loop(0).peers().serve(host.data);
      host.world.control().peers().serve(host.control);
      set_members(id, {n1, n2, n3});
    }
    scheduler.run_for(1s);
  }
  ~Triangle() {
    for (const auto& [id, machine] : machines)
      if (machine->running()) machine->kill();
  }
  Triangle(const Triangle&) = delete;
  Triangle& operator=(const Triangle&) = delete;

  void set_members(NodeId at, const std::vector<NodeId>& members) {
    std::vector<PeerAddress> addresses;
    addresses.reserve(members.size());
    for (const NodeId id : members) addresses.push_back({id, host_name(id), 1});
    peers(at).set_addresses(addresses);
    peers(at, PeerLane::control).set_addresses(addresses);
  }
  static std::string host_name(NodeId id) { return "m" + std::to_string(to_integer(id)); }

  void break_link() {
    network.partition({n1}, {n3});
    scheduler.run_for(3s);
  }
  Peers& peers(NodeId at, PeerLane lane = PeerLane::foreground) {
    World& world = hosts.at(at)->world;
    return lane == PeerLane::control ? world.control().peers() : world.loop(0).peers();
  }
  std::shared_ptr<const std::optional<Result<Message>>> begin(
      NodeId to, Message request, PeerLane lane = PeerLane::foreground) {
    const Instant deadline = hosts.at(n1)->data.clock.now() + 10s;
    return sim::start(scheduler, machines.at(n1)->world().life(),
                      peers(n1, lane).call(to, lane, std::move(request), deadline));
  }
  /// From n1.
  Result<Message> call(NodeId to, Message request, PeerLane lane = PeerLane::foreground) {
    const auto reply = begin(to, std::move(request), lane);
    REQUIRE(scheduler.run_until([&reply] { return reply->has_value(); }, 11s));
    return **reply;
  }

  sim::Scheduler scheduler{1};
  sim::Network network{scheduler, 1, {.quality = {.slow_permille = 0}}};
  std::map<NodeId, std::unique_ptr<sim::Machine>> machines;
  std::map<NodeId, std::unique_ptr<Host>> hosts;
};

bool fails_with(const Result<Message>& reply, ErrorCode code) {
  return !reply && reply.error().code == code;
}

TEST_CASE("a relayed call keeps its content, origin, lane and deadline") {
  Triangle t;
  t.break_link();
  for (const PeerLane lane : {PeerLane::control, PeerLane::foreground, PeerLane::bulk}) {
    CHECK(t.peers(n1, lane).reachable(n3));
    const Result<Message> reply = t.call(n3, request_of(mirror_kind), lane);
    REQUIRE(reply);
    CHECK(reply->kind == mirror_kind);
    CHECK(reply->meta == "meta");
    CHECK(reply->attachment.at(0).view() == "attachment");
  }
  const Host& target = *t.hosts[n3];
  CHECK(target.control.senders == std::vector{n1});
  CHECK(target.data.senders == std::vector{n1, n1});
  CHECK(std::chrono::abs(target.data.time_left - 10s) < 50ms);
  CHECK(t.hosts[n2]->data.senders.empty());
}

TEST_CASE("calls return to the direct link when it heals") {
  Triangle t;
  t.break_link();
  t.scheduler.run_for(3s);
  CHECK(t.hosts[n1]->world.lasting_routes() == std::vector{Route{n3, n2}});
  t.network.heal();
  t.scheduler.run_for(3s);
  CHECK(t.hosts[n1]->world.lasting_routes().empty());
  t.network.isolate(n2);
  CHECK(t.call(n3, request_of(mirror_kind)));
}

TEST_CASE("a silent node is not reachable through a relay that has not noticed yet") {
  Triangle t;
  t.network.partition({n1}, {n3});
  t.scheduler.run_for(1500ms);
  t.network.isolate(n3);
  REQUIRE(t.scheduler.run_until([&t] { return !t.peers(n1).reachable(n3); }, 1s));
  REQUIRE(t.peers(n2).reachable(n3));
  CHECK_FALSE(t.scheduler.run_until([&t] { return t.peers(n1).reachable(n3); }, 30s));
}

TEST_CASE("a relayed call that did not reach its handler fails as not delivered") {
  Triangle t;
  t.break_link();
  SECTION("the target declines it") {
    CHECK(fails_with(t.call(n3, request_of(decline_kind)), ErrorCode::unreachable));
  }
  SECTION("the relay has lost the target") {
    t.machines[n3]->kill();
    REQUIRE(t.scheduler.run_until([&t] { return !t.peers(n2).reachable(n3); }, 1s));
    REQUIRE(t.peers(n1).reachable(n3));
    CHECK(fails_with(t.call(n3, request_of(mirror_kind)), ErrorCode::unreachable));
  }
  SECTION("the target has removed the origin") {
    t.set_members(n3, {n2, n3});
    CHECK(fails_with(t.call(n3, request_of(mirror_kind)), ErrorCode::unreachable));
    CHECK(t.hosts[n3]->data.senders.empty());
  }
}

TEST_CASE("a relayed call that may have been delivered fails as indeterminate") {
  for (const NodeId victim : {n2, n3}) {
    CAPTURE(to_integer(victim));
    Triangle t;
    t.break_link();
    const auto reply = t.begin(n3, request_of(hang_kind));
    t.scheduler.run_for(100ms);
    REQUIRE(t.hosts[n3]->data.senders.size() == 1);
    t.machines[victim]->kill();
    t.scheduler.run_for(1s);
    REQUIRE(reply->has_value());
    CHECK(fails_with(**reply, ErrorCode::connection_lost));
  }
}

TEST_CASE("a relay rejects nested, malformed and strangers' messages") {
  Triangle t;
  const auto to_n3 = [](Message inner, PeerLane lane) {
    return wrap(std::move(inner), RelayKind::forward, n3, lane);
  };
  const Message valid = to_n3(request_of(mirror_kind), PeerLane::foreground);
  const Message for_control = to_n3(request_of(mirror_kind), PeerLane::control);
  const Message truncated{valid.kind, "short", {}};
  for (const Message& bad : {to_n3(valid, PeerLane::foreground), for_control, truncated})
    CHECK(fails_with(t.call(n2, bad), ErrorCode::unreachable));

  Message of_stranger = for_control;
  of_stranger.attachment.clear();
  const Instant deadline = t.hosts[n1]->data.clock.now() + 1s;
  const auto reply =
      sim::run(t.scheduler, t.machines[n1]->world().life(),
               t.peers(n1, PeerLane::control).introduce("m2", 1, of_stranger, deadline), 2s);
  CHECK((reply && fails_with(*reply, ErrorCode::unreachable)));
  CHECK(t.hosts[n3]->data.senders.empty());
  CHECK(t.hosts[n3]->control.senders.empty());
  CHECK(t.call(n2, valid));
}

TEST_CASE("a relay bounds the working calls of an origin, and does not count parked ones") {
  Triangle t;
  t.break_link();
  Message parked = request_of(hang_kind);
  parked.parks = true;
  for (int i = 0; i < 100; ++i) t.begin(n3, parked);
  for (std::size_t i = 0; i < RelayPeers::forwarded_max + 10; ++i)
    t.begin(n3, request_of(hang_kind));
  t.scheduler.run_for(5s);
  CHECK(t.hosts[n3]->data.senders.size() == 100 + RelayPeers::forwarded_max);
  CHECK(fails_with(t.call(n3, request_of(mirror_kind)), ErrorCode::busy));
  CHECK(t.peers(n1).reachable(n3));
  CHECK(t.call(n2, request_of(mirror_kind)));
  CHECK(t.call(n3, request_of(mirror_kind), PeerLane::bulk));
  t.scheduler.run_for(8s);
  CHECK(t.call(n3, request_of(mirror_kind)));
}

/// A bulk call from n1 to n3, whose links carry 1,000 bytes a second.
struct NarrowCall {
  NarrowCall(Triangle& t, std::uint16_t kind, std::size_t size) {
    t.network.set_site(n3, 1);
    t.network.narrow_sites(0, 1, 1000, 1h);
    t.network.narrow_sites(1, 0, 1000, 1h);
    const BulkCall call{n3, PeerLane::bulk, 4s, [this] { return cancelled; }};
    const Message request{kind, std::string(size, 'x'), {}};
    reply = sim::start(t.scheduler, t.machines.at(n1)->world().life(),
                       call_bulk(t.peers(n1), t.hosts.at(n1)->data.clock, call, request));
  }

  bool cancelled = false;
  std::shared_ptr<const std::optional<Result<Message>>> reply;
};

TEST_CASE("a bulk call outlasts its timeout while data moves, directly and relayed", "[narrow]") {
  for (const bool relayed : {false, true}) {
    CAPTURE(relayed);
    Triangle t;
    if (relayed) t.break_link();
    const NarrowCall first(t, mirror_kind, 30'000), behind(t, mirror_kind, 10);
    t.scheduler.run_for(55s);
    CHECK_FALSE(*first.reply);
    t.scheduler.run_for(30s);
    CHECK((*first.reply && **first.reply));
    CHECK((*behind.reply && **behind.reply));
    CHECK(t.hosts[n3]->data.time_left > 3s);
  }
}

TEST_CASE("a bulk call times out if the peer does not respond, directly and relayed", "[narrow]") {
  for (const bool relayed : {false, true}) {
    CAPTURE(relayed);
    Triangle t;
    if (relayed) t.break_link();
    const NarrowCall call(t, hang_kind, 10);
    t.scheduler.run_for(6s);
    REQUIRE(*call.reply);
    CHECK(fails_with(**call.reply, ErrorCode::timeout));
  }
}

TEST_CASE("a bulk call ends soon after it is cancelled", "[narrow]") {
  Triangle t;
  NarrowCall call(t, mirror_kind, 30'000);
  t.scheduler.run_for(10s);
  call.cancelled = true;
  t.scheduler.run_for(2 * bulk_cancel_interval);
  REQUIRE(*call.reply);
  CHECK(fails_with(**call.reply, ErrorCode::closed));
  t.scheduler.run_for(1min);  // the response arrives after its caller has gone
}

}  // namespace
}  // namespace ouro::cluster::relay_test
