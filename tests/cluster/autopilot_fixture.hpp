// A state and the leader's facts, for tests of the autopilot's decisions.
#pragma once

#include "cluster/planning/autopilot.hpp"
#include "cluster/planning/blocked_moves.hpp"
#include "cluster/state/command_codec.hpp"
#include "tests/cluster/state_fixture.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster::autopilot_test {

using testing::carry_through, testing::command, testing::cover, testing::done, testing::founding,
    testing::in_phase, testing::join, testing::refused;
using Reasons = std::set<std::string>;

constexpr NodeId n1{1}, n2{2}, n4{4}, n7{7}, n10{10};

inline Join request(std::uint64_t instance, const std::string& name) {
  Join wish = join(instance, name, {"1"});
  wish.registration.features.max = feature_level_max;
  return wish;
}

/// Node i is in zone i % zones. All nodes are up and have empty disks. Those from `first_remote` on
/// are in a second region.
struct Fixture {
  explicit Fixture(std::uint32_t nodes, std::uint32_t arcs = 64, std::uint32_t zones = 3,
                   std::uint32_t first_remote = 0) {
    Founding given = founding(nodes, arcs);
    given.feature_level = feature_level_base;
    given.autopilot = true;
    for (Founder& founder : given.founders) {
      founder.member.features.max = feature_level_max;
      founder.seat.zone = std::to_string(to_integer(founder.id) % zones);
      if (first_remote != 0) founder.region = to_integer(founder.id) < first_remote ? "eu" : "us";
    }
    state = *found(given);
    for (std::uint32_t node = 1; node <= nodes + 2; ++node) {
      up(NodeId(node));
      space.disks[NodeId(node)] = {1'000'000, 1'000'000};
    }
  }

  void up(NodeId node, Duration age = std::chrono::hours(1)) {
    facts.health[node] = {NodeHealth::healthy, age};
  }
  void down(NodeId node, Duration age = std::chrono::hours(1)) {
    facts.health[node] = {NodeHealth::dead, age};
  }
  void sick(NodeId node, Duration age = std::chrono::hours(1)) {
    facts.health[node] = {NodeHealth::sick, age, age, true};
  }

  AutopilotDecision decision() {
    facts.space = space;
    return decide(state, facts);
  }

  /// Of a decision to do nothing.
  Reasons refusals() {
    const AutopilotDecision decided = decision();
    CHECK_FALSE(decided.command.has_value());
    Reasons reasons;
    for (const AutoRefusal& refusal : decided.report.refusals) {
      CHECK(refusal.command.starts_with("ouro "));
      reasons.emplace(name(refusal.reason));
    }
    return reasons;
  }

  /// Carries out the decision, and returns its actions, such as "out n1".
  std::string step() {
    const CommandBody body = decision().command.value_or(AutoStep());
    REQUIRE(decode_command(encode_command(command(body))).has_value());
    REQUIRE(apply(state, {body, {std::string(autopilot_origin)}}).has_value());
    CHECK(refused(state, body).code == ErrorCode::stale_epoch);
    const Result<State> decoded = decode_state(encode_state(state));
    REQUIRE((decoded && decoded->autopilot == state.autopilot));
    std::string text;
    for (const AutoRecord& record : state.autopilot.history)
      if (record.epoch == state.epoch)
        text.append(text.empty() ? "" : ", ")
            .append(name(record.action))
            .append(record.node.empty() ? "" : " ")
            .append(record.node);
    return text;
  }

  void take_out(NodeId node) {
    down(node);
    step();
    carry_through(state);
    REQUIRE(is_out(state, node));
  }

  /// Moves the arcs that the leader would, and returns the others.
  std::vector<ring::Arc> move_without(const std::set<NodeId>& nodes) {
    const ArcLists lists(state);
    BlockedMoves blocked(state, lists, nodes);
    const auto arcs =
        arcs_to_start(state, lists, 1000, [&](ring::Arc arc) { return blocked.waits(arc); });
    done(state, StartArcs{state.change->id, arcs});
    for (const ring::Arc arc : in_phase(state, ArcPhase::write_both)) cover(state, arc);
    done(state, FinishArcs{state.change->id, arcs});
    return in_phase(state, ArcPhase::before);
  }

  State state;
  AutopilotFacts facts;
  SpaceFacts space;
};

}  // namespace ouro::cluster::autopilot_test
