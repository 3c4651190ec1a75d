// What the models of regions share: sets as bits, the form of an experiment, and the two searches.
#pragma once

#include "random.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::replication_model::regions {

/// A set of nodes, dots or writes.
using Bits = std::uint32_t;

constexpr Bits bit(int index) { return Bits{1} << index; }
constexpr bool has(Bits set, int index) { return (set & bit(index)) != 0; }
constexpr bool covers(Bits set, Bits part) { return (part & ~set) == 0; }
constexpr int count(Bits set) { return std::popcount(set); }
constexpr int majority(Bits set) { return count(set) / 2 + 1; }

inline int below(Random& random, int limit) {
  return static_cast<int>(random.below(static_cast<std::size_t>(limit)));
}

/// A random member of a set that is not empty.
inline int any_of(Random& random, Bits set) {
  for (int skip = below(random, count(set)); skip > 0; --skip) set &= set - 1;
  return std::countr_zero(set);
}

struct Outcome {
  std::string violation{};  ///< Empty if the invariants hold.
  std::vector<std::string> trace{};
  std::size_t explored = 0;
  std::string_view unit{};
};

struct Effort {
  std::uint64_t walks = 0;
  std::uint64_t seed = 1;
};

struct Experiment {
  std::string_view name;
  /// A part of the violation that a weakened rule must cause. Empty for the stated rules.
  std::string_view expected;
  std::function<Outcome(Effort)> run;
};

using Experiments = std::vector<Experiment>;

/// The steps and the first violation of one random walk. Steps are kept only in a replay.
class Story {
 public:
  explicit Story(bool recording) : recording_(recording) {}

  template <class Text>
  void step(const Text& text) {
    if (recording_ && !failed()) outcome_.trace.push_back(text());
  }
  void require(bool holds, std::string_view violation) {
    if (!holds && !failed()) outcome_.violation = violation;
  }
  [[nodiscard]] bool failed() const { return !outcome_.violation.empty(); }
  [[nodiscard]] const Outcome& outcome() const { return outcome_; }

 private:
  bool recording_;
  Outcome outcome_;
};

/// Calls `walk(random, story)` until one fails, and replays that one for its trace.
template <class Walk>
Outcome walk_randomly(Effort effort, const Walk& walk) {
  Random seeds(effort.seed);
  for (std::size_t done = 1; done <= effort.walks; ++done) {
    const std::uint64_t seed = seeds.below(SIZE_MAX);
    const auto tell = [&](bool recording) {
      Random random(seed);
      Story story(recording);
      walk(random, story);
      return story.outcome();
    };
    if (tell(false).violation.empty()) continue;
    const Outcome replay = tell(true);
    return {replay.violation, replay.trace, done, "walks"};
  }
  return {.explored = effort.walks, .unit = "walks"};
}

/// The successors of a state, each with the name of its step.
template <class State>
class Steps {
 public:
  explicit Steps(const State& from) : from_(from) {}

  /// Returns a copy of the state to modify. It is valid until the next call.
  State& add(std::string name) { return list_.emplace_back(std::move(name), from_).second; }
  [[nodiscard]] const auto& list() const { return list_; }

 private:
  State from_;
  std::vector<std::pair<std::string, State>> list_;
};

/// Visits all states breadth-first. `model.expand(state, steps)` adds the successors, and
/// `model.violation(state)` is empty for a good state.
template <class State, class Model>
Outcome visit_all(const Model& model, const State& start) {
  std::map<State, std::pair<const State*, std::string>> reached{{start, {nullptr, ""}}};
  std::vector<const State*> queue{&reached.begin()->first};
  for (std::size_t next = 0; next < queue.size(); ++next) {
    const State* state = queue[next];
    if (const std::string_view violation = model.violation(*state); !violation.empty()) {
      Outcome outcome{std::string(violation), {}, reached.size(), "states"};
      for (; state != queue.front(); state = reached.at(*state).first)
        outcome.trace.push_back(reached.at(*state).second);
      std::ranges::reverse(outcome.trace);
      return outcome;
    }
    Steps<State> steps(*state);
    model.expand(*state, steps);
    for (const auto& [name, successor] : steps.list())
      if (const auto [at, added] = reached.try_emplace(successor, state, name); added)
        queue.push_back(&at->first);
  }
  return {.explored = reached.size(), .unit = "states"};
}

}  // namespace ouro::replication_model::regions
