// Random commands, sensible and not, in every order.
#include "base/random.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/command_codec.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/region_fixture.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

namespace ouro::cluster::state_model_test {
namespace {

using namespace testing;

std::optional<ReportShard> due_report(const State& state) {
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

// Carries what runs forward to its end, or turned round where it would lose arcs. Nodes that cannot
// be told apart from dead ones are not asked.
void end_change(State state) {
  if (state.change && ArcLists(state).stands_still()) {
    done(state, Abort{state.change->id});
    CHECK_FALSE(ArcLists(state).stands_still());
  }
  if (!state.change) return;
  const bool aborting = state.change->aborting;
  const std::map<NodeId, Seat> seats = state.change->target.seats;
  while (const auto report = due_report(state)) done(state, *report);
  carry_through(state);
  CHECK(state.table.seats == seats);
  CHECK((!aborting || !state.staged.empty() || state.staged_at == state.epoch));
}

// Requests are routed by the view, and changes are driven by ArcLists.
void check_lists_agree(const State& state) {
  const View view = view_of(state);
  const ArcLists lists(state);
  REQUIRE(std::ranges::equal(view.families(), lists.families()));
  const auto arc = static_cast<ring::Arc>(state.epoch % state.arc_count());
  for (const unsigned family : view.families()) {
    const ListPair pair = lists.lists(arc, family);
    REQUIRE_FALSE(pair.reads().empty());
    REQUIRE(std::ranges::equal(view.replicas(arc, family).reads, pair.reads()));
  }
}

bool is_denied(State state, CommandBody body) {
  const Result<Applied> applied = apply(state, command(std::move(body)));
  return !applied && applied.error().code == ErrorCode::denied;
}

State first_state(std::uint64_t seed, std::uint32_t nodes, Draws draws) {
  if (draws == Draws::plain) return founded(nodes, 8);
  if (draws == Draws::types) return founded_at(seed % 2 == 0 ? 2 : 3, nodes, 8);
  std::vector<std::string> regions{"eu", "us", "eu", "ap", "us"};
  regions.resize(nodes + 1);
  return founded_in(regions);
}

struct Tally {
  std::map<std::string, int> carried_out;
  std::map<std::string, int> refused;
};

void run(std::uint64_t seed, int steps, Draws draws, Tally& tally) {
  CAPTURE(seed);
  Commands commands(seed, draws);
  const auto nodes = static_cast<std::uint32_t>(1 + commands.random().below(4));
  State state = first_state(seed, nodes, draws);
  State replica = state;
  for (int i = 0; i < steps; ++i) {
    CAPTURE(i);
    const Command command = commands.next(state);
    const std::string kind(name(command));
    CAPTURE(kind);
    const std::string before = encode_state(state);
    const Result<Applied> applied = apply(state, command);

    // The replica sees the log's bytes, and starts from a snapshot now and then.
    const Result<Command> logged = decode_command(encode_command(command));
    REQUIRE(logged.has_value());
    const Result<Applied> again = apply(replica, *logged);
    REQUIRE(again.has_value() == applied.has_value());
    const std::string after = encode_state(state);
    REQUIRE(encode_state(replica) == after);
    if (commands.random().one_in(16)) {
      Result<State> restored = decode_state(after);
      REQUIRE(restored.has_value());
      replica = *std::move(restored);
    }
    REQUIRE(replica.last_backup == state.last_backup);
    REQUIRE(replica.counter_slots == state.counter_slots);
    for (const auto& [bucket_name, known] : state.buckets)
      REQUIRE(replica.buckets.at(bucket_name).properties.type == known.properties.type);

    const bool changed = applied && applied->changed;
    ++(changed ? tally.carried_out : tally.refused)[kind];
    if (!changed) REQUIRE(after == before);
    const std::vector<std::string> found = problems(state);
    INFO((found.empty() ? "" : found.front()));
    REQUIRE(found.empty());
    if (changed && draws == Draws::regions) check_lists_agree(state);
    if (state.change && commands.random().one_in(24)) {
      end_change(state);
      State turned = state;
      const Abort abort{turned.change->id};
      if (has_regions(state) && is_denied(state, abort)) continue;
      done(turned, abort);
      end_change(turned);
    }
  }
}

TEST_CASE("no order of commands makes a state that contradicts itself") {
  Tally tally;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) run(seed, 300, Draws::plain, tally);
  for (std::uint64_t seed = 61; seed <= 90; ++seed) run(seed, 300, Draws::types, tally);
  // Every kind was both carried out and refused, or the model is blind.
  for (const char* kind :
       {"join",         "register",     "stage_leave",       "stage_replace", "stage_weight",
        "stage_zone",   "unstage",      "commit_plan",       "start_arcs",    "covered",
        "finish_arcs",  "abort",        "forget_lost",       "set_bucket",    "drop_bucket",
        "set_defaults", "double_arcs",  "set_feature_level", "seal_boots",    "close_boots",
        "set_node_key", "record_backup"}) {
    CAPTURE(kind);
    CHECK(tally.carried_out[kind] > 0);
    if (std::string(kind) != "double_arcs") CHECK(tally.refused[kind] > 0);
  }
}

TEST_CASE("no order of commands makes a state with regions that contradicts itself") {
  const Seeds seeds(30);
  Tally tally;
  for (const std::uint64_t seed : seeds) run(seed, 300, Draws::regions, tally);
  if (!seeds.suffice_for("state model: every command is accepted and rejected", 30)) return;
  for (const char* kind : {"join", "commit_plan", "abort", "set_bucket", "create_strong",
                           "rename_region", "lose_region"}) {
    CAPTURE(kind);
    CHECK(tally.carried_out[kind] > 0);
    CHECK(tally.refused[kind] > 0);
  }
}

}  // namespace
}  // namespace ouro::cluster::state_model_test
