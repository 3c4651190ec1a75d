// What lets a long history of a document drop its removals early (rule R23).
#pragma once

#include "kv/model/dot_set.hpp"

#include <cstddef>
#include <cstdint>

namespace ouro::kv {

/// Bytes of a history that only the periodic sync barrier releases. They cover writes that were
/// in flight during a barrier.
constexpr std::size_t history_size_kept = 2048;
/// Microseconds for which a history expects the retry of a request.
constexpr std::uint64_t history_retry_window = std::uint64_t{3600} * 1'000'000;

/// The causally stable writes of an arc: every replica has them, and this one has all writes that
/// were concurrent with them.
struct StableWrites {
  DotSet dots{};
  std::size_t kept_bytes = history_size_kept;
  std::uint64_t retry_window = history_retry_window;
};

}  // namespace ouro::kv
