// How long a node takes to catch up after downtime, for each background priority.
#include "kv/flow/pace.hpp"
#include "sim/run.hpp"
#include "tests/scenarios/stage.hpp"

#include <map>

namespace ouro::node::recovery_speed_test {
namespace {

using namespace std::chrono_literals;
using kv::BackgroundPriority;

constexpr Duration downtime = 3s;

/// Clients write 6 MiB/s throughout, four times the throttle's fixed minimum. The priority is set
/// on running nodes; if there is none, the default holds.
Duration time_to_catch_up(std::optional<BackgroundPriority> priority) {
  std::map<NodeId, NodeConfig> configs;
  SimClusterOptions options = only(Way::hints);
  options.configure = [&configs](NodeId node, NodeConfig& config) { configs[node] = config; };
  Stage s(2, options);  // an even seed: one loop
  const auto set_priority = [&](NodeId node) {
    if (!priority) return;
    configs[node].background_priority = *priority;
    REQUIRE(
        sim::run(s.world.scheduler(), sim::outside, s.world.node(node).change(configs[node]), 1s));
  };
  const std::string value(12 << 10, 'v');
  unsigned written = 0;
  const auto write_for = [&](Duration time) {
    for (const Instant end = s.world.clock().now() + time; s.world.clock().now() < end; ++written) {
      sim::start(
          s.world.scheduler(), sim::outside,
          s.world.put(s.nodes()[written % 2], {"b", std::to_string(written)}, value, {}, 5s));
      s.pass(2ms);
    }
  };
  const NodeId away = s.nodes()[2];
  for (const NodeId node : s.nodes()) set_priority(node);
  // A node coordinates no writes until it has compared its arcs, and periodic comparisons are off.
  for (const NodeId node : s.nodes())
    REQUIRE(sim::run(s.world.scheduler(), s.world.machine(node).world().life(),
                     s.world.node(node).repair().run(std::nullopt), 1s));
  s.pass(1s);
  s.world.kill(away);
  write_for(downtime);
  const std::uint64_t kept = s.hints();
  REQUIRE(kept > written * 9 / 10);

  s.world.start(away);
  while (!s.world.ready(away)) write_for(20ms);
  set_priority(away);
  const Instant back = s.world.clock().now();
  // With the priority `latency`, delivery may stay at the minimum rate throughout.
  const Duration at_minimum = 1ms * (1000 * kept * value.size() / kv::Pace::Limits().least);
  while (s.hints() > 0 && s.world.clock().now() - back < at_minimum * 6 / 5) write_for(100ms);
  CHECK(s.hints() == 0);
  return s.world.clock().now() - back;
}

TEST_CASE("a node catches up in about the time it was down, unless the priority is changed") {
  const Duration usual = time_to_catch_up(std::nullopt);
  const Duration slow = time_to_catch_up(BackgroundPriority::latency);
  const Duration fast = time_to_catch_up(BackgroundPriority::recovery);
  CAPTURE(usual / 1ms, slow / 1ms, fast / 1ms);
  CHECK(usual < downtime * 5 / 4);
  CHECK(slow > downtime * 3 / 2);
  CHECK(fast < usual * 3 / 4);
}

}  // namespace
}  // namespace ouro::node::recovery_speed_test
