// Draws commands of the lowest three feature levels, sensible and not.
#pragma once

#include "base/random.hpp"
#include "cluster/state/arc_lists.hpp"
#include "tests/cluster/region_fixture.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::random_commands {

using namespace testing;

inline std::optional<ReportShard> due_report(const State& state) {
  for (const auto& [name, bucket] : state.strong)
    for (unsigned number = 0; number < bucket.shards.size(); ++number)
      if (const ShardPlacement& shard = bucket.shards[number]; !shard.settled)
        return ReportShard{name, number, shard.group, shard.wanted_at, false};
  return std::nullopt;
}

enum class Draws : std::uint8_t {
  plain,
  types,    ///< Nodes support feature level 3, and buckets may get types.
  regions,  ///< The same, and there are regions.
};

class Commands {
 public:
  Commands(std::uint64_t seed, Draws draws)
      : random_(seed), typed_(draws != Draws::plain), regional_(draws == Draws::regions) {}

  SeededRandom& random() { return random_; }

  Command next(const State& state) {
    Command command{regional_ && random_.one_in(3) ? region_body(state) : body(state),
                    {"model", random_.below(1000)}};
    return command;
  }

 private:
  CommandBody body(const State& state) {
    const NodeId node = any_node(state);
    switch (random_.below(state.change ? 34 : 20)) {
      case 0:
      case 1:
        return Join{new_registration(), "n" + std::to_string(random_.below(14)), any_seat()};
      case 2:
        if (random_.one_in(4)) return SetNodeKey{node, "key" + std::to_string(random_.below(8))};
        return any_register(state, node);
      case 3:
        return StageLeave{node};
      case 4:
      case 5:
        return StageReplace{node, any_node(state)};
      case 6:
        return StageWeight{node, static_cast<std::uint32_t>(random_.below(4))};
      case 7:
        return StageZone{node, any_zone()};
      case 8:
        if (random_.one_in(3)) return any_backup();
        return Unstage{node};
      case 9:
        return random_.one_in(3) ? CommandBody(ForgetLost{{node}, random_.one_in(2)})
                                 : CommandBody(SetDefaults{any_properties()});
      case 10:
        if (random_.one_in(4)) return HoldBucket{any_bucket(), random_.below(2) * state.epoch};
        return SetBucket{any_bucket(), any_properties(), BucketContent(random_.below(3)),
                         random_.one_in(8) ? state.epoch : 0};
      case 11:
        if (random_.one_in(3)) return TruncateBucket{any_bucket()};
        return drop_or_forget(state);
      case 12:
        if (state.arc_count() < 32 && random_.one_in(4)) return DoubleArcs{2 * state.arc_count()};
        if (random_.one_in(2)) return close_boots(state);
        return SetFeatureLevel{static_cast<std::uint32_t>(random_.below(4))};
      case 13:
      case 14:
      case 15:
      case 16:
        return any_plan(state);
      case 17:
        return random_.one_in(2) ? CommandBody(StartArcs{change(state), any_arcs(state)})
                                 : CommandBody(FinishArcs{change(state), any_arcs(state)});
      case 18:
        return Abort{state.change && random_.one_in(2) ? state.change->id : random_.below(9)};
      case 19:
        return any_covered(state);
      default:
        return step(state);
    }
  }

  CommandBody region_body(const State& state) {
    switch (random_.below(12)) {
      case 0:
        return join_in(any_region(), 1000 + random_.below(40), random_.one_in(4) ? 0 : 1);
      case 1:
        if (random_.one_in(2)) return RenameRegion{any_region(), any_region()};
        return LoseRegion{any_region(), !random_.one_in(4)};
      case 2:
        return StageLeave{any_node(state)};
      case 3:
      case 4:
        return SetBucket{any_bucket(), any_regional_properties(state),
                         BucketContent(random_.below(3))};
      case 5:
        return any_strong_step(state);
      default:
        if (state.change) return step(state);
        const Result<TopologyPlan> planned = plan_change(state, {});
        return planned ? CommandBody(commit_of(*planned)) : any_strong_step(state);
    }
  }

  BucketProperties any_regional_properties(const State& state) {
    Layout layout;
    for (const auto& [region, name] : state.regions)
      if (!random_.one_in(3))
        layout.insert(random_.one_in(2) ? layout.begin() : layout.end(),
                      {region, static_cast<unsigned>(1 + random_.below(3))});
    BucketProperties properties = layout.empty() ? BucketProperties() : stored_in(layout);
    properties.w = static_cast<unsigned>(random_.below(4));
    properties.scope = Scope(random_.below(3));
    return properties;
  }

  CommandBody any_strong_step(const State& state) {
    const BucketProperties drawn = any_regional_properties(state);
    BucketProperties properties;
    properties.conflicts = Conflicts::strong;
    properties.shards = 2;
    properties.n = drawn.n;
    properties.regions = drawn.regions;
    if (!drawn.regions.empty() && random_.one_in(2)) properties.home = drawn.regions.back().region;
    const auto at = state.strong.find("s");
    if (at == state.strong.end()) return CreateStrong{"s", CreateStep::suspend, 0, properties};
    if (at->second.phase != StrongPhase::creating) return SetBucket{"s", properties};
    return CreateStrong{"s", random_.one_in(2) ? CreateStep::confirm : CreateStep::activate,
                        at->second.since, properties};
  }

  // What a driver would do next.
  CommandBody step(const State& state) {
    if (const auto report = due_report(state); report && random_.one_in(2)) return *report;
    const auto pick = [&](std::vector<ring::Arc> arcs) {
      std::erase_if(arcs, [&](ring::Arc) { return random_.one_in(2); });
      return arcs;
    };
    switch (random_.below(4)) {
      case 0:
        return StartArcs{change(state), pick(in_phase(state, ArcPhase::before))};
      case 1:
        return FinishArcs{change(state), pick(in_phase(state, ArcPhase::read_new))};
      default:
        return any_covered(state);
    }
  }

  Epoch change(const State& state) { return state.change ? state.change->id : 0; }

  CommandBody any_covered(const State& state) {
    const std::vector<ring::Arc> moving = in_phase(state, ArcPhase::write_both);
    if (moving.empty() || random_.one_in(8))
      return Covered{change(state), random_.below(state.epoch + 2),
                     static_cast<ring::Arc>(random_.below(40)), any_node(state), 1};
    const ring::Arc arc = moving[random_.below(moving.size())];
    const std::vector<NodeId> waiting = uncovered(state, ArcLists(state), arc);
    const NodeId node = waiting.empty() ? any_node(state) : waiting[random_.below(waiting.size())];
    return Covered{change(state), state.change->arcs[arc].session, arc, node, random_.next()};
  }

  CommandBody drop_or_forget(const State& state) {
    if (random_.one_in(2)) return DropBucket{any_bucket()};
    std::vector<std::string> names;
    for (const auto& [name, bucket] : state.buckets)
      if (random_.one_in(2) && (bucket.dropped || random_.one_in(8))) names.push_back(name);
    if (random_.one_in(2)) return CloseNames{std::move(names)};
    const Epoch closed = std::ranges::max(state.changed_at);
    return ForgetNames{random_.one_in(8) ? closed - 1 : closed, std::move(names)};
  }

  CommandBody close_boots(const State& state) {
    if (random_.one_in(2)) return SealBoots{};
    const Epoch seal = random_.one_in(4) ? random_.below(9) : state.closing.sealed;
    CloseBoots close{seal, {}};
    const auto begun = static_cast<ring::Arc>(state.closing.proof.size());
    const ring::Arc from = random_.one_in(4) ? 0 : begun;
    for (ring::Arc arc = from; arc < state.arc_count() && !random_.one_in(20); ++arc)
      close.digests.push_back({arc, 3, random_.next()});
    return close;
  }

  CommandBody any_plan(const State& state) {
    std::vector<NodeId> nodes;
    for (const auto& [node, seat] : seats_after(state)) nodes.push_back(node);
    CommitPlan plan{0, state.table.owners};
    for (NodeId& owner : plan.target)
      if (!nodes.empty() && (random_.one_in(3) || std::ranges::find(nodes, owner) == nodes.end()))
        owner = nodes[random_.below(nodes.size())];
    plan.hash = plan_hash(state, plan.target);
    if (random_.one_in(10)) plan.target[0] = any_node(state);
    return plan;
  }

  std::vector<ring::Arc> any_arcs(const State& state) {
    std::vector<ring::Arc> arcs;
    for (ring::Arc arc = 0; arc < state.arc_count() + 1; ++arc)
      if (random_.one_in(8)) arcs.push_back(arc);
    return arcs;
  }

  NodeId any_node(const State& state) {
    return NodeId(static_cast<std::uint32_t>(random_.below(to_integer(state.next_node) + 1)));
  }
  std::string any_zone() { return std::string(1, static_cast<char>('a' + random_.below(3))); }
  std::string any_region() { return std::array{"eu", "us", "ap", "default"}.at(random_.below(4)); }
  std::string any_bucket() { return "b" + std::to_string(random_.below(4)); }
  Seat any_seat() { return {any_zone(), static_cast<std::uint32_t>(1 + random_.below(3))}; }
  Registration registration_of(std::uint64_t instance, Boot boot) const {
    return typed_ ? level_3_registration(instance, boot) : registration(instance, boot);
  }
  Registration new_registration() { return registration_of(1000 + random_.below(40), 1); }
  BucketProperties any_properties() {
    BucketProperties properties;
    properties.n = random_.one_in(2) ? 3 : static_cast<unsigned>(random_.below(9));
    properties.w = static_cast<unsigned>(random_.below(3));
    if (typed_ && random_.one_in(2)) properties.type = BucketType(random_.below(4));
    return properties;
  }
  CommandBody any_backup() {
    if (random_.one_in(4)) return RecordBackup();
    return RecordBackup{{std::string(random_.below(4), 'i'), "/backups", random_.below(2),
                         random_.below(4), random_.next(), random_.next()}};
  }
  CommandBody any_register(const State& state, NodeId node) {
    const Member* known = member(state, node);
    const std::uint64_t instance = known != nullptr ? known->instance : 1 + random_.below(50);
    const Boot boot = known != nullptr ? known->boot : 1;
    return Register{node, registration_of(instance, boot + static_cast<Boot>(random_.below(3)))};
  }

  SeededRandom random_;
  bool typed_;
  bool regional_;
};

}  // namespace ouro::cluster::random_commands
