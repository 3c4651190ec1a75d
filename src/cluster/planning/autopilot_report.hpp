// What the autopilot is waiting for, and what it refuses to do.
#pragma once

#include "cluster/state/autopilot_state.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cluster {

/// The values are sent to peers. docs/operating/autopilot.md explains each.
enum class RefusalReason : std::uint8_t {
  zone_down,
  too_many_down,
  sole_copy,
  too_few_nodes,
  no_space,
  receiver_down,
  operator_staged,
  name_in_use,
  marked,
  unproven,
  change_stuck,
};

inline constexpr std::array<std::string_view, 11> refusal_names{
    "zone_down", "too_many_down", "sole_copy",       "too_few_nodes",
    "no_space",  "receiver_down", "operator_staged", "name_in_use",
    "marked",    "unproven",      "change_stuck"};

constexpr std::string_view name(RefusalReason reason) {
  return refusal_names.at(static_cast<std::size_t>(reason));
}

struct AutoRefusal {
  std::string node{};  ///< Its name; empty if the action has none.
  AutoAction action = AutoAction::join;
  RefusalReason reason = RefusalReason::zone_down;
  std::string detail{};
  std::string command{};  ///< Resolves it.
};

/// "the autopilot refuses the action out for n3 (zone_down): DETAIL". `nodes` may be empty.
inline std::string refusal_text(const AutoRefusal& refusal, const std::string& nodes) {
  return "the autopilot refuses the action " + std::string(name(refusal.action)) +
         (nodes.empty() ? "" : " for " + nodes) + " (" + std::string(name(refusal.reason)) +
         "): " + refusal.detail;
}

struct AutoCountdown {
  std::string node{};
  AutoAction action = AutoAction::join;
  std::uint32_t seconds = 0;  ///< 0: the action is due, and waits for a change or a proof.
};

struct AutopilotReport {
  static constexpr std::size_t entries_max = 256;  ///< Of each list; further ones are left out.

  std::vector<AutoCountdown> waiting{};
  std::vector<AutoRefusal> refusals{};
};

}  // namespace ouro::cluster
