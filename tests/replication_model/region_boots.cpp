// Restarts of one node in a region that is cut off, searched exhaustively. Its directory can be
// restored, and its clock has stopped, so a boot is the directory's previous one plus one.
#include "region_experiments.hpp"

#include <array>

namespace ouro::replication_model::regions {
namespace {

enum class Flaw : std::uint8_t {
  none,
  reserved_boots,
  counter_from_one,
  no_peer,
  peer_forgets,
  unregistered_follows_clock,
  registered_follows_clock,
  unregistered_agrees,
};

constexpr int runs_max = 4, boot_max = 1 + runs_max;

struct BootState {
  int boot = 1;        ///< In the directory, and of the current run.
  int copy = 1;        ///< In the copy of the directory.
  int registered = 1;  ///< In the metadata log.
  /// The registered boot as known to the peer that is furthest behind, which is the worst to probe.
  int peer = 1;
  int sealed = 0, closed = 0;  ///< Boots up to these.
  bool agreed = false;         ///< All members have responded to the poll for `sealed`.
  int runs = 0;
  bool is_registered = true;
  /// A run's counters: 0 starts at one, and any other range stands for a random start.
  int range = 0;
  bool has_allocated = false;
  std::array<Bits, boot_max + 1> used{};  ///< By boot: ranges in which a run has allocated dots.
  bool reused = false, dead = false;

  auto operator<=>(const BootState&) const = default;
};

struct BootModel {
  Flaw flaw;

  static void start(BootState& state, int boot, bool registers, bool random) {
    state.boot = boot;
    state.is_registered = registers;
    if (registers) state.registered = boot;
    ++state.runs;
    state.range = random ? state.runs : 0;
    state.has_allocated = false;
  }

  void add_starts(const BootState& state, int directory, Steps<BootState>& steps) const {
    const int boot = directory + 1;
    const std::string name =
        (directory == state.boot ? "boot " : "after a restore, boot ") + std::to_string(boot);
    if (boot > state.registered) start(steps.add(name + " registers"), boot, true, false);
    const bool reserved = flaw == Flaw::reserved_boots;
    if (boot > state.peer || flaw == Flaw::no_peer || reserved)
      start(steps.add(name + " starts while cut off"), boot, false,
            !reserved && flaw != Flaw::counter_from_one);
  }

  static void allocate(BootState& state, int range) {
    // Another run may have allocated more dots in its range than this one has seen.
    const bool own = range == state.range && state.has_allocated;
    state.reused = !own && has(state.used[state.boot], range);
    state.dead = state.boot <= state.closed;
    state.used[state.boot] |= bit(range);
    state.range = range;
    state.has_allocated = true;
  }

  void add_closing(const BootState& state, Steps<BootState>& steps) const {
    if (state.registered - 1 > state.sealed) {
      BootState& sealing = steps.add("the boots before the registered one are sealed");
      sealing.sealed = state.registered - 1;
      sealing.agreed = false;
    }
    if (state.is_registered || flaw == Flaw::unregistered_agrees) {
      BootState& agreeing = steps.add("all members apply the seal and agree");
      agreeing.peer = std::max(state.peer, state.sealed + 1);
      agreeing.agreed = true;
    }
    if (state.agreed) steps.add("the sealed boots are closed").closed = state.sealed;
  }

  void expand(const BootState& state, Steps<BootState>& steps) const {
    steps.add("the directory is copied").copy = state.boot;
    steps.add("the peer applies the log").peer = state.registered;
    if (flaw == Flaw::peer_forgets) steps.add("the peer loses power").peer = 1;
    if (state.runs < runs_max) {
      add_starts(state, state.boot, steps);
      add_starts(state, state.copy, steps);
    }
    if (!state.is_registered && state.boot > state.registered) {
      BootState& late = steps.add("the running boot registers");
      late.registered = state.boot;
      late.is_registered = true;
    }
    add_closing(state, steps);
    allocate(steps.add("it allocates dots"), state.range);
    const Flaw follows =
        state.is_registered ? Flaw::registered_follows_clock : Flaw::unregistered_follows_clock;
    for (int range = 1; range <= runs_max && flaw == follows; ++range)
      if (range != state.range && has(state.used[state.boot], range))
        allocate(steps.add("it continues from a counter of another run in its clock"), range);
  }

  static std::string_view violation(const BootState& state) {
    if (state.reused) return "a dot is used twice";
    return state.dead ? "a new write has a closed boot and counts as deleted" : "";
  }
};

auto states(Flaw flaw) {
  return [flaw](Effort) { return visit_all(BootModel{flaw}, BootState()); };
}

}  // namespace

Experiments boot_experiments() {
  using enum Flaw;
  return {
      {"region-boots", "", states(none)},
      {"reserved-boots", "used twice", states(reserved_boots)},
      {"counter-from-one", "used twice", states(counter_from_one)},
      {"no-peer", "closed boot", states(no_peer)},
      {"peer-forgets", "closed boot", states(peer_forgets)},
      {"unregistered-follows-clock", "used twice", states(unregistered_follows_clock)},
      {"registered-follows-clock", "used twice", states(registered_follows_clock)},
      {"unregistered-agrees", "closed boot", states(unregistered_agrees)},
  };
}

}  // namespace ouro::replication_model::regions
