// Random commands, sensible and not, in every order.
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/command_codec.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/random_commands.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <map>

namespace ouro::cluster::state_model_test {
namespace {

using namespace random_commands;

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
