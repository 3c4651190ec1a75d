// What lets a long history of a document drop its removals early (rule R23).
#pragma once

#include "kv/model/dot_set.hpp"

#include <cstddef>

namespace ouro::kv {

/// Bytes of a history that only the periodic sync barrier releases. They cover attempts that a
/// fallback node applies after a barrier, without reaching a replica.
constexpr std::size_t history_size_kept = 2048;

/// The causally stable writes of an arc: every replica has them, and this one has all writes that
/// were concurrent with them.
struct StableWrites {
  DotSet dots{};
  std::size_t kept_bytes = history_size_kept;
};

}  // namespace ouro::kv
