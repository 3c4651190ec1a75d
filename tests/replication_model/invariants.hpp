// The invariants of the model. They are checked on a copy of a state after healing it: clients
// stop, every node is up, and late frames, hints and anti-entropy run in several orders.
#pragma once

#include "config.hpp"
#include "random.hpp"
#include "state.hpp"

#include <optional>
#include <string_view>

namespace ouro::replication_model {

struct Violation {
  std::string_view invariant;
  State state;
};

/// With `random`, some healings deliver a shuffled subset of the frames. It may be null.
std::optional<Violation> check_invariants(const Config& config, const State& state, Random* random);

}  // namespace ouro::replication_model
