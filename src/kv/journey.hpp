// What goes along with a client's request, and comes back beside its answer?
#pragma once

#include "runtime/clock.hpp"
#include "runtime/trace.hpp"

#include <array>
#include <string_view>
#include <utility>

namespace ouro::kv {

/// Of one request, from its arrival to its answer. Whoever asks owns it, and keeps it until then.
struct Journey {
  Instant arrived{};     ///< When it was read; none: nobody asks how long it waited.
  TraceContext trace{};  ///< Who follows it; what is asked of others on the way is a part of this.

  // Filled in on the way: where the time went that the client waited. The parts overlap.
  Duration queue{};       ///< Until the store took the request up,
  Duration coordinate{};  ///< and from then on until it was answered.
  Duration replica{};     ///< There and back, of the last replica that the answer waited for.
  Duration storage{};     ///< Reading or durably writing, where it was coordinated.
  Duration fair_share{};  ///< Waiting for its turn on the event loop.
  Duration memory{};      ///< Waiting for the memory of its response.
  Duration read_pool{};   ///< Of a page: waiting for this node's read pool.
};

/// The durations of a Journey, by their names in /v1/slow and the log.
inline constexpr auto journey_stages =
    std::to_array<std::pair<std::string_view, Duration Journey::*>>({
        {"queue", &Journey::queue},
        {"coordinate", &Journey::coordinate},
        {"replica", &Journey::replica},
        {"storage", &Journey::storage},
        {"fair_share", &Journey::fair_share},
        {"memory", &Journey::memory},
        {"read_pool", &Journey::read_pool},
    });

}  // namespace ouro::kv
