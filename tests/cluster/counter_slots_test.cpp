// The assignment of counter slots to boots.
#include "cluster/state/counter_slots.hpp"

#include "base/random.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

namespace ouro::cluster::counter_slots_test {
namespace {

using namespace testing;

constexpr NodeId n1{1}, n2{2}, n3{3}, n4{4};

Epoch restart(State& state, NodeId node) {
  const Member& known = state.members.at(node);
  return done(state, Register{node, level_3_registration(known.instance, known.boot + 1)}).epoch;
}

Applied add_node(State& state, std::uint64_t instance) {
  return done(state, Join{level_3_registration(instance), "", Seat()});
}

void finish_closing(State& state) {
  CloseBoots close{state.closing.sealed, {}};
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) close.digests.push_back({arc, 3, 7});
  done(state, close);
}

void close_ended_boots(State& state) {
  done(state, SealBoots{});
  finish_closing(state);
}

std::map<NodeId, CounterSlot> in_view(const State& state) {
  return view_of(state, nullptr).parts().counter_slots;
}

TEST_CASE("founders that have a boot get slots at level 3, and the others when they register") {
  CHECK(founded_at(3, 2).counter_slots == std::vector<CounterSlot>{{0, n1, 1, 1}, {1, n2, 1, 1}});
  State state = founded_at(2, 2);
  state.members.at(n1).boot = 0;
  done(state, SetFeatureLevel{3});
  CHECK_FALSE(in_view(state).contains(n1));
  const Epoch registered = done(state, Register{n1, level_3_registration(101, 2)}).epoch;
  CHECK(in_view(state).at(n1) == CounterSlot{1, n1, 2, registered});
}

TEST_CASE("registered boots get slots when the level rises to 3, except those of lost nodes") {
  State state = founded_at(1, 3);
  restart(state, n3);
  done(state, ForgetLost{{n2}, true});
  done(state, SetFeatureLevel{2});
  CHECK(state.counter_slots.empty());
  const Epoch raised = done(state, SetFeatureLevel{3}).epoch;
  CHECK(state.counter_slots == std::vector<CounterSlot>{{0, n1, 1, raised}, {1, n3, 2, raised}});
}

TEST_CASE("a boot that registers again keeps its slot") {
  State state = founded_at(3, 3);
  const Epoch joined = add_node(state, 9).epoch;
  Registration moved = level_3_registration(9);
  moved.peer_port = 7999;
  CHECK(done(state, Register{n4, moved}).changed);
  CHECK(in_view(state).at(n4) == CounterSlot{3, n4, 1, joined});
  CHECK(state.counter_slots.size() == 4);
}

TEST_CASE("a slot is reused only after its holder is closed, the lowest first") {
  State state = founded_at(3, 3);
  restart(state, n3);
  restart(state, n2);
  done(state, SealBoots{});
  restart(state, n1);
  CHECK(in_view(state).at(n1).number == 5);
  finish_closing(state);
  const Epoch registered = restart(state, n3);
  // The first boot of n1 ended after the seal, so slot 0 is still taken.
  CHECK(in_view(state).at(n3) == CounterSlot{1, n3, 3, registered, n2, 1});
}

TEST_CASE("the slot of a removed node is reused after the next closing") {
  State state = founded_at(3, 3);
  add_node(state, 9);
  done(state, Unstage{n4});
  CHECK_FALSE(in_view(state).contains(n4));
  restart(state, n1);
  CHECK(in_view(state).at(n1).number == 4);
  close_ended_boots(state);
  restart(state, n2);
  const Epoch registered = restart(state, n3);
  CHECK(in_view(state).at(n3) == CounterSlot{3, n3, 2, registered, n4, 1});
}

TEST_CASE("100 restarts with closings need only as many slots as there are unclosed boots") {
  State state = founded_at(3, 3);
  for (std::uint32_t i = 0; i < 100; ++i) {
    restart(state, NodeId(1 + i % 3));
    close_ended_boots(state);
  }
  CHECK(state.counter_slots.size() == 4);
  CHECK(in_view(state).size() == 3);
}

TEST_CASE("a boot has no slot while the table is full") {
  State state = founded_at(3, 1);
  state.members.at(n1).boot = StateLimits::counter_slots - 1;
  for (Boot boot = 2; boot < StateLimits::counter_slots; ++boot)
    state.counter_slots.push_back({boot - 1, n1, boot, 1});
  restart(state, n1);
  CHECK(in_view(state).at(n1).number == StateLimits::counter_slots - 1);
  restart(state, n1);
  CHECK(in_view(state).empty());
  CHECK(decode_state(encode_state(state)).has_value());
  close_ended_boots(state);
  restart(state, n1);
  CHECK(in_view(state).at(n1).number == 0);
}

TEST_CASE("retired slots are never assigned again") {
  State state = founded_at(3, 3);
  CHECK(refused(state, RetireSlots{first_slot_max + 1}).code == ErrorCode::invalid_argument);
  done(state, RetireSlots{50'000});
  CHECK(in_view(state).empty());
  Result<State> restored = decode_state(encode_state(state));
  REQUIRE(restored.has_value());
  const Epoch registered = restart(*restored, n2);
  unchanged(*restored, RetireSlots{50'000});
  CHECK(restored->counter_slots == std::vector<CounterSlot>{{50'000, n2, 2, registered}});
}

TEST_CASE("the slots of different recoveries are far from each other and from the initial ones") {
  std::vector<std::uint32_t> firsts{0};
  for (std::uint64_t group = 1; group <= 5; ++group) firsts.push_back(random_first_slot(group));
  std::ranges::sort(firsts);
  for (std::size_t i = 1; i < firsts.size(); ++i)
    CHECK(firsts[i] - firsts[i - 1] >= StateLimits::counter_slots);
  CHECK(firsts.back() <= first_slot_max);
}

TEST_CASE("a snapshot with an impossible slot is rejected") {
  using Edit = std::function<void(State&)>;
  const std::vector<Edit> edits{[](State& state) { state.feature_level = 2; },
                                [](State& state) { state.counter_slots[1].number = 0; },
                                [](State& state) { state.counter_slots[1].node = n1; },
                                [](State& state) { state.counter_slots[1].node = n4; },
                                [](State& state) { state.counter_slots[1].boot = 2; },
                                [](State& state) { state.counter_slots[1].since = 2; },
                                [](State& state) { state.counter_slots[1].previous_node = n1; }};
  for (std::size_t i = 0; i < edits.size(); ++i) {
    CAPTURE(i);
    State state = founded_at(3, 3);
    REQUIRE(decode_state(encode_state(state)).has_value());
    edits[i](state);
    CHECK(decode_state(encode_state(state)).has_error());
  }
}

void random_step(State& state, SeededRandom& random) {
  const NodeId node = std::next(state.members.begin(),
                                static_cast<std::ptrdiff_t>(random.below(state.members.size())))
                          ->first;
  const std::uint64_t choice = random.below(8);
  if (choice == 0)
    add_node(state, 1000 + state.epoch);
  else if (choice == 1 && state.staged.contains(node))
    done(state, Unstage{node});
  else if (choice <= 3)
    done(state, SealBoots{});
  else if (choice <= 5 && state.closing.sealed != 0)
    finish_closing(state);
  else
    restart(state, node);
}

/// `before` is the state one command earlier. Returns how many slots changed hands.
int check_succession(const State& before, const State& state) {
  int reused = 0;
  bool passed_vacant = false;
  for (std::size_t i = 0; i < before.counter_slots.size(); ++i) {
    const CounterSlot& earlier = before.counter_slots[i];
    const CounterSlot& slot = state.counter_slots.at(i);
    const bool vacant = is_closed_boot(before, earlier.node, earlier.boot);
    if (slot == earlier) {
      passed_vacant = passed_vacant || vacant;
      continue;
    }
    ++reused;
    CHECK((vacant && !passed_vacant));
    CHECK((slot.since == state.epoch && slot.since > earlier.since));
    CHECK((slot.previous_node == earlier.node && slot.previous_boot == earlier.boot));
  }
  if (passed_vacant) CHECK(state.counter_slots.size() == before.counter_slots.size());
  return reused;
}

TEST_CASE("in random histories each member has a slot that only closed boots held before") {
  int reused = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    State state = founded_at(3, 3, 4);
    for (int step = 0; step < 150; ++step) {
      const State before = state;
      random_step(state, random);
      reused += check_succession(before, state);
      REQUIRE(current_counter_slots(state).size() == state.members.size());
    }
  }
  CHECK(reused > 100);
}

}  // namespace
}  // namespace ouro::cluster::counter_slots_test
