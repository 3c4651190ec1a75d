// Two ways to explore the model. Both are deterministic and stop at the first violation.
#pragma once

#include "actions.hpp"
#include "invariants.hpp"

namespace ouro::replication_model {

struct SearchResult {
  std::size_t explored = 0;  ///< States or walks.
  std::optional<Violation> violation{};
  std::vector<Action> trace{};  ///< From the initial state to the one that violates.
};

/// Visits every reachable state breadth-first, so a trace is as short as possible.
SearchResult search_exhaustively(const Config& config);

struct Walks {
  std::size_t count = 0;
  int length = 0;
  std::uint64_t seed = 1;
};

/// Takes random actions, and checks the invariants at every fifth step.
SearchResult search_randomly(const Config& config, const Walks& walks);

}  // namespace ouro::replication_model
