// A node's part of GET /v1/scrub.
#pragma once

#include "runtime/clock.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::api {

/// The node document that carries out its parameter `action` on the scrubs of `kind`.
inline constexpr const char* scrub_control_document = "scrub-control";
inline constexpr std::string_view disk_scrub_kind = "disk";
inline constexpr std::string_view replica_scrub_kind = "replicas";

/// A time of 0 means none.
struct ScrubStatus {
  std::string state = "idle";  ///< Or "running", "paused" or "disabled".
  WallTime last_started = 0;
  WallTime last_finished = 0;
  WallTime next_start = 0;
  std::uint64_t findings = 0;  ///< Of the current or last round.
  std::uint64_t skipped = 0;   ///< The same.
};

std::string scrub_json(const ScrubStatus& disk, const ScrubStatus& replicas);

}  // namespace ouro::api
