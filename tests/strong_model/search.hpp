// The breadth-first search of a model's states.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <deque>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

template <class State>
struct SimpleStep {
  State state;
  const char* text;
  bool progress;  // A quiescent state must be reachable by such steps alone.
  const char* violation = nullptr;
};

// Returns the new step's state, which is valid until the next step is added.
template <class State>
State& add_step(std::vector<SimpleStep<State>>& steps, const State& from, const char* text,
                bool progress = true) {
  steps.push_back({from, text, progress});
  return steps.back().state;
}

// States are told apart by 64-bit fingerprints.
template <class State>
std::uint64_t fingerprint(const State& state) {
  static_assert(std::has_unique_object_representations_v<State> && sizeof(State) % 8 == 0);
  std::uint64_t words[sizeof(State) / 8], hash = 0;
  std::memcpy(words, &state, sizeof words);
  for (const std::uint64_t word : words) {
    hash = (hash ^ word) * 0x9e3779b97f4a7c15;
    hash ^= hash >> 29;
  }
  return hash;
}

template <class Model>
class Search {
  using State = decltype(std::declval<Model>().initial());

 public:
  explicit Search(Model& model) : model_(model) {}

  std::size_t states() const { return nodes_.size(); }

  // The property that is violated, or nothing.
  const char* run() {
    std::deque<State> frontier{model_.initial()};
    find_or_add({fingerprint(frontier[0]), 0, 0});
    std::vector<std::pair<std::uint32_t, std::uint32_t>> progress;
    std::vector<bool> settles;
    bool completes = false;
    for (std::uint32_t from = 0; !frontier.empty(); ++from, frontier.pop_front()) {
      settles.push_back(model_.quiescent(frontier[0]));
      completes |= model_.completes(frontier[0]);
      std::uint32_t choice = 0;
      for (const auto& step : model_.successors(frontier[0])) {
        const Node node{fingerprint(step.state), from, choice++};
        if (step.violation) return last_ = node, step.violation;
        const std::size_t known = nodes_.size();
        const std::uint32_t to = find_or_add(node);
        if (to == known) frontier.push_back(step.state);
        if (step.progress) progress.emplace_back(from, to);
      }
    }
    for (bool changed = true; std::exchange(changed, false);)
      for (auto edge = progress.rbegin(); edge != progress.rend(); ++edge)
        if (settles[edge->second] && !settles[edge->first]) changed = settles[edge->first] = true;
    const auto stuck = std::find(settles.begin(), settles.end(), false);
    if (stuck == settles.end()) return completes ? nullptr : "never completes";
    return last_ = nodes_[stuck - settles.begin()], "stuck";
  }

  // The shortest way to the violation.
  std::vector<std::string> trace() {
    std::vector<std::uint32_t> choices{last_.choice};
    for (auto i = last_.parent; i != 0; i = nodes_[i].parent) choices.push_back(nodes_[i].choice);
    std::vector<std::string> lines;
    for (State state = model_.initial(); !choices.empty(); choices.pop_back()) {
      const auto step = model_.successors(state)[choices.back()];
      lines.push_back(model_.describe(step));
      state = step.state;
    }
    return lines;
  }

 private:
  struct Node {
    std::uint64_t print;
    std::uint32_t parent, choice;
  };

  std::uint32_t& slot(std::uint64_t print) {
    std::size_t i = print & (table_.size() - 1);
    while (table_[i] && nodes_[table_[i] - 1].print != print) i = (i + 1) & (table_.size() - 1);
    return table_[i];
  }
  std::uint32_t find_or_add(Node node) {
    if (nodes_.size() * 2 > table_.size()) {
      table_.assign(table_.size() * 2, 0);
      for (std::uint32_t i = 0; i < nodes_.size(); ++i) slot(nodes_[i].print) = i + 1;
    }
    std::uint32_t& number = slot(node.print);
    if (!number) nodes_.push_back(node), number = nodes_.size();
    return number - 1;
  }

  Model& model_;
  std::vector<Node> nodes_;
  std::vector<std::uint32_t> table_ = std::vector<std::uint32_t>(1024);
  Node last_{};
};
