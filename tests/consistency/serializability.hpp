// Decides whether a history of list-append transactions is strictly serializable.
//
// The method is that of Elle (Kingsbury and Alvaro, 2020): every element is appended once, so a
// read reveals the order of all earlier writes to its key. The history is strictly serializable if
// the reads agree on that order and the dependencies, with real time, have no cycle.
#pragma once

#include "tests/consistency/history.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::consistency {

struct ListOperation {
  std::uint32_t key = 0;
  std::optional<std::uint64_t> appended{};  ///< Unique in the history. Nothing: this is a read.
  std::vector<std::uint64_t> read{};        ///< Ignored unless the transaction was applied.
};

struct ListTransaction {
  std::vector<ListOperation> operations;
  Interval interval{};
  Outcome outcome = Outcome::applied;
};

/// Nothing if the history is strictly serializable; otherwise the first anomaly. It begins with its
/// kind: "unknown element", "duplicate element", "aborted read", "incompatible order", "internal"
/// or "cycle". Transactions are named by their index.
std::optional<std::string> serializability_violation(const std::vector<ListTransaction>& history);

}  // namespace ouro::consistency
