// The transitions of the model: what can happen next in a state.
#pragma once

#include "protocol.hpp"

#include <string>
#include <vector>

namespace ouro::replication_model {

enum class ActionKind : Byte {
  write,
  deliver,
  sync,
  crash,
  read,
  pull,
  send_hint,
  drop_hint,
  collect,
  drain_network,
  seal,
  close,
  next_phase,
};

struct Action {
  ActionKind kind = ActionKind::write;
  Byte subject = 0;  ///< A node, or the index of a frame or hint.
  Byte peer = 0;     ///< The second node of a read, or the source of a pull.
  Byte key = absent;
  WriteRequest request{};
};

/// The candidate actions of a state, in a fixed order. apply() may still find one disabled.
std::vector<Action> candidate_actions(const Config& config, State state);

Outcome apply(const Config& config, State& state, const Action& action);

/// One line that describes an action, given the state before it.
std::string describe(const State& state, const Action& action);

/// One line for each owner and each write.
std::string describe(const State& state);

}  // namespace ouro::replication_model
