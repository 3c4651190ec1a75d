#include "search.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <unordered_set>
#include <utility>

namespace ouro::replication_model {
namespace {

constexpr std::string_view dot_reused = "a dot is used twice";

std::string bytes_of(const State& state) {
  return {reinterpret_cast<const char*>(&state),
          offsetof(State, network) + state.frames().size_bytes()};
}

/// How the search first reached a state. The initial state has index 0.
struct Edge {
  std::size_t parent = 0;
  Action action{};
};

std::vector<Action> trace_of(const std::vector<Edge>& edges) {
  std::vector<Action> trace;
  for (std::size_t index = edges.size() - 1; index != 0; index = edges[index].parent)
    trace.push_back(edges[index].action);
  std::reverse(trace.begin(), trace.end());
  return trace;
}

std::optional<Violation> walk(const Config& config, int length, Random& random,
                              std::vector<Action>& trace) {
  constexpr int check_interval = 5;
  State state = initial_state();
  for (int step = 1; step <= length; ++step) {
    const std::vector<Action> actions = candidate_actions(config, state);
    Action action = actions[random.below(actions.size())];
    // Writes have many variants; without a second draw they would crowd out the other actions.
    if (action.kind == ActionKind::write && random.below(3) != 0)
      action = actions[random.below(actions.size())];
    State next = state;
    const Outcome outcome = apply(config, next, action);
    if (outcome == Outcome::disabled) continue;
    state = next;
    trace.push_back(action);
    if (outcome == Outcome::dot_reused) return Violation{dot_reused, state};
    if (step % check_interval != 0 && step != length) continue;
    if (auto violation = check_invariants(config, state, &random)) return violation;
  }
  return std::nullopt;
}

}  // namespace

SearchResult search_exhaustively(const Config& config) {
  std::unordered_set<std::string> visited{bytes_of(initial_state())};
  std::vector<Edge> edges(1);
  std::deque<State> queue{initial_state()};
  for (std::size_t index = 0; !queue.empty(); ++index, queue.pop_front()) {
    for (const Action& action : candidate_actions(config, queue.front())) {
      State next = queue.front();
      const Outcome outcome = apply(config, next, action);
      if (outcome == Outcome::disabled || !visited.insert(bytes_of(next)).second) continue;
      edges.push_back({index, action});
      const auto violation = outcome == Outcome::dot_reused
                                 ? Violation{dot_reused, next}
                                 : check_invariants(config, next, nullptr);
      if (violation) return {visited.size(), violation, trace_of(edges)};
      queue.push_back(next);
    }
  }
  return {visited.size()};
}

SearchResult search_randomly(const Config& config, const Walks& walks) {
  Random random(walks.seed);
  for (std::size_t done = 1; done <= walks.count; ++done) {
    std::vector<Action> trace;
    if (const auto violation = walk(config, walks.length, random, trace))
      return {done, violation, std::move(trace)};
  }
  return {walks.count};
}

}  // namespace ouro::replication_model
