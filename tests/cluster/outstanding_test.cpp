// The estimate of a running change, against a modeled receiver whose true end is known.
#include "cluster/planning/topology_plan.hpp"
#include "cluster/planning/transfer_meter.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>

namespace ouro::cluster::outstanding_test {
namespace {

using namespace testing;
using namespace std::chrono_literals;

constexpr NodeId source{1}, joiner{2};
constexpr std::uint64_t mib = 1 << 20, total = 4096 * mib;

/// A second node fetches all arcs, one after the other.
struct Scene {
  explicit Scene(std::uint32_t arcs) : state(serving(1, arcs)), arc_size(total / arcs) {
    done(state, upgraded(join(9, "n9")));
    done(state, plan(state));
    done(state, StartArcs{state.change->id, in_phase(state, ArcPhase::before)});
    knowledge.sizes[3].assign(arcs, arc_size);
    knowledge.bytes_per_second = 256 * mib;
    // Only the first arc has begun when the meter starts.
    State early = state;
    for (ring::Arc arc = 1; arc < arcs; ++arc) early.change->arcs[arc] = {};
    meter.sample(now, early, joiner, {});
  }

  void run(int seconds, std::uint64_t rate) {
    for (int i = 0; i < seconds; ++i) {
      copied += rate;
      for (; next < copied / arc_size; ++next) cover(state, next);
      const std::uint64_t part = copied % arc_size;
      tick({{next, static_cast<double>(part) / static_cast<double>(arc_size), part}});
    }
  }
  void tick(const std::vector<TransferMeter::Fetch>& fetches) {
    meter.sample(now += 1s, state, joiner, fetches);
    knowledge.progress[joiner] = meter.progress();
  }
  Outstanding left() const { return outstanding(state, knowledge); }
  /// The relative error of the estimate if the rest moves at `rate`.
  double error(std::uint64_t rate) const {
    const auto estimate = static_cast<double>(left().seconds.value_or(0) * rate);
    return std::abs(estimate / static_cast<double>(total - copied) - 1);
  }

  State state;
  std::uint64_t arc_size;
  PlanKnowledge knowledge;
  TransferMeter meter;
  Instant now{100s};
  std::uint64_t copied = 0;
  ring::Arc next = 0;
};

TEST_CASE("bytes and time left follow the measured progress with few arcs and with many") {
  for (const std::uint32_t arcs : {2U, 256U}) {
    CAPTURE(arcs);
    Scene scene(arcs);
    for (int minute = 0; minute < 3; ++minute) {
      scene.run(60, 19 * mib);
      CHECK(scene.left().bytes == total - scene.copied);
      CHECK(scene.left().total_bytes == total);
      CHECK(scene.error(19 * mib) < 0.05);
    }
  }
}

TEST_CASE("the plan's rate stands in until a rate has been measured") {
  Scene scene(2);
  scene.run(2, mib);
  CHECK(scene.error(256 * mib) < 0.1);
  scene.run(6, mib);
  CHECK(scene.error(mib) < 0.2);
}

TEST_CASE("the estimate follows a throttle that slows down") {
  Scene scene(2);
  scene.run(60, 30 * mib);
  SECTION("within half a minute") { scene.run(30, mib); }
  SECTION("at once if the receiver's limit was lowered") {
    scene.knowledge.rates[joiner] = {mib, mib};
  }
  CHECK(scene.error(mib) < 0.05);
}

TEST_CASE("an error in all sizes does not change the time left") {
  Scene scene(16);
  scene.knowledge.sizes[3].assign(16, mib);
  scene.run(60, 10 * mib);
  CHECK(scene.error(10 * mib) < 0.05);
}

TEST_CASE("what a restarted receiver had before does not count towards its rate") {
  Scene scene(2);
  scene.run(600, 2 * mib);
  scene.meter = TransferMeter();
  scene.tick({{0, 0, 0}});
  scene.run(10, 2 * mib);
  CHECK(scene.left().bytes == total - scene.copied);
  CHECK(scene.error(2 * mib) < 0.2);
}

TEST_CASE("the first chunk of an arc counts towards the rate of a node that did not restart") {
  Scene scene(2);
  scene.meter = TransferMeter();
  scene.meter.sample(scene.now, serving(1, 2), joiner, {});
  for (int second = 0; second < 9; ++second) scene.tick({{0, 0, 0}});
  scene.run(1, 512 * mib);
  CHECK(scene.error(512 * mib / 10) < 0.1);
}

TEST_CASE("a stalled change promises no time, and its estimate recovers with it") {
  Scene scene(2);
  scene.run(60, 10 * mib);
  SECTION("nothing arrives") {
    scene.run(10, 0);
    CHECK(scene.left().receivers.at(joiner).stalled);
    scene.run(600, 0);
  }
  SECTION("the receiver is down") { scene.knowledge.silent = {joiner}; }
  SECTION("no arc is started") {
    for (int i = 0; i < 10; ++i) scene.tick({});
  }
  CHECK(scene.left().stalled);
  CHECK_FALSE(scene.left().seconds);
  scene.knowledge.silent.clear();
  scene.run(10, 10 * mib);
  CHECK(scene.error(10 * mib) < 0.05);
}

TEST_CASE("rare chunks on a narrow link are not a stall") {
  Scene scene(2);
  for (int second = 1; second < 600; ++second) {
    scene.run(1, second % 20 == 0 ? 20 * mib : 0);
    if (second >= 60) REQUIRE(scene.error(mib) < 1);
  }
}

TEST_CASE("traffic that completes nothing gives no estimate") {
  Scene scene(2);
  scene.run(60, 10 * mib);
  for (std::uint64_t i = 0; i < 31; ++i) scene.tick({{0, 0, total + i}});
  CHECK_FALSE(scene.left().stalled);
  CHECK_FALSE(scene.left().seconds);
}

TEST_CASE("a missing report makes the time unknown") {
  Scene scene(2);
  scene.run(60, 10 * mib);
  SECTION("of the receiver") { scene.knowledge.progress.clear(); }
  SECTION("of the only source") {
    scene.knowledge.unmeasured = {source};
    CHECK_FALSE(scene.left().measured);
  }
  CHECK_FALSE(scene.left().seconds);
}

TEST_CASE("progress in another change is ignored") {
  Scene scene(2);
  scene.run(60, 10 * mib);
  --scene.knowledge.progress[joiner].change;
  CHECK(scene.left().bytes == total);
}

TEST_CASE("the families of an arc count by their sizes") {
  State state = serving(1, 2);
  SetBucket two{"two", state.defaults, BucketContent::nothing};
  two.properties.n = 2;
  done(state, two);
  done(state, upgraded(join(9, "n9")));
  done(state, plan(state));
  PlanKnowledge knowledge;
  knowledge.sizes[2].assign(2, 100 * mib);  // family 3 follows, and is empty
  knowledge.progress[joiner] = {state.change->id,
                                ReceiverStatus::active,
                                {{0, 0.375}, {1, 0.375}},
                                {{0, 0.125}, {1, 0.125}},
                                30s};
  CHECK(outstanding(state, knowledge).bytes == 50 * mib);
  CHECK(outstanding(state, knowledge).seconds == 31);
}

TEST_CASE("a receiver that waits for another is expected to be as fast") {
  State state = serving(1, 4);
  done(state, upgraded(join(8, "n8")));
  done(state, upgraded(join(9, "n9")));
  done(state, plan(state));
  PlanKnowledge knowledge;
  knowledge.sizes[3].assign(4, mib - 1);
  const Epoch id = state.change->id;
  knowledge.progress[joiner] = {id, ReceiverStatus::active, {{0, 0.5}}, {{0, 0.25}}, 16s};
  knowledge.progress[NodeId(3)] = {id, ReceiverStatus::waiting};
  CHECK(outstanding(state, knowledge).seconds == 257);
}

}  // namespace
}  // namespace ouro::cluster::outstanding_test
