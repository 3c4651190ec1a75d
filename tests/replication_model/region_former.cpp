// One value in a bucket's former generation, a background move and a delete, searched exhaustively.
#include "region_experiments.hpp"

namespace ouro::replication_model::regions {
namespace {

enum class Flaw : std::uint8_t {
  none,
  no_move_first,
  no_tombstone,
  no_shared_key,
  tombstone_dropped_early,
  cut_during_move,
};

enum class Stage : std::uint8_t { read, write, remove, erase, mark, done };

struct Mover {
  Stage stage = Stage::read;
  bool discards = false;

  auto operator<=>(const Mover&) const = default;
};

struct FormerState {
  bool former = true, current = false;  ///< The generations that have the value.
  bool record = false;                  ///< Of the move's idempotency key.
  bool tombstone = false;
  bool cut = false;  ///< The delete could not read the former owners.
  Mover background{}, client{};

  auto operator<=>(const FormerState&) const = default;
};

struct FormerModel {
  Flaw flaw;

  void advance(FormerState& state, Mover& mover, Stage after) const {
    if (mover.stage == Stage::read) {
      mover = {state.former ? Stage::write : after, state.tombstone};
    } else if (mover.stage == Stage::write) {
      if (!mover.discards && (!state.record || flaw == Flaw::no_shared_key))
        state.current = state.record = true;
      mover.stage = Stage::remove;
    } else {
      state.former = false;
      mover.stage = after;
    }
  }

  void add_client(const FormerState& state, Steps<FormerState>& steps) const {
    if (state.client.stage == Stage::erase) {
      FormerState& next = steps.add("the delete is executed");
      next.current = false;
      next.client.stage = Stage::mark;
    } else if (state.client.stage == Stage::mark) {
      FormerState& next = steps.add("the delete is acknowledged");
      next.tombstone = flaw != Flaw::no_tombstone;
      next.cut = false;
      next.client.stage = Stage::done;
    } else if (state.client.stage != Stage::done) {
      FormerState& next = steps.add("the delete takes a step of the move");
      advance(next, next.client, Stage::erase);
      if (flaw == Flaw::no_move_first) next.client.stage = Stage::erase;
    }
  }

  void expand(const FormerState& state, Steps<FormerState>& steps) const {
    add_client(state, steps);
    const bool overlaps = flaw == Flaw::cut_during_move;
    if (state.client.stage == Stage::read && (overlaps || state.background.stage != Stage::write)) {
      FormerState& next = steps.add("the delete finds an owner unreachable");
      next.cut = true;
      next.client.stage = Stage::erase;
    }
    if (state.background.stage != Stage::done && (overlaps || !state.cut)) {
      FormerState& next = steps.add("the background move takes a step");
      advance(next, next.background, Stage::done);
    }
    steps.add("the background move starts again").background = {};
    if (!state.former || flaw == Flaw::tombstone_dropped_early)
      steps.add("the tombstone is removed").tombstone = false;
  }

  static std::string_view violation(const FormerState& state) {
    if (state.client.stage == Stage::done) return state.current ? "a delete is undone" : "";
    const bool deleted = state.client.stage == Stage::mark;
    return deleted || state.former || state.current ? "" : "a value is lost";
  }
};

auto former_states(Flaw flaw) {
  return [flaw](Effort) { return visit_all(FormerModel{flaw}, FormerState()); };
}

}  // namespace

Experiments former_experiments() {
  using enum Flaw;
  return {
      {"region-former", "", former_states(none)},
      {"former-no-move-first", "undone", former_states(no_move_first)},
      {"former-no-tombstone", "undone", former_states(no_tombstone)},
      {"former-no-shared-key", "undone", former_states(no_shared_key)},
      {"former-early-removal", "undone", former_states(tombstone_dropped_early)},
      {"former-cut-during-move", "undone", former_states(cut_during_move)},
  };
}

}  // namespace ouro::replication_model::regions
