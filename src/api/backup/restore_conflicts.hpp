// Detects a backup that overlaps a restore, and a restore that has lost its locks. Pure.
//
// A finished restore leaves no lock, and one by prefix changes no generation. What remains of it
// is its record in State::restores.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/state.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// restore_conflict if a restore has taken locks after `epoch`.
std::optional<Problem> problem_with_restore_since(const cluster::State& state, Epoch epoch);

/// Why `restore` may not write the key or, without one, change the bucket. Where locks overlap, the
/// newest holds the key. restore_conflict, or stale_epoch if this node may only be behind.
std::optional<Problem> problem_with_restore_lock(const cluster::State& state, std::uint64_t restore,
                                                 const std::string& bucket,
                                                 std::optional<std::string_view> key);

}  // namespace ouro::api
