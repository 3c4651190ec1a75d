// Detects a backup that overlaps a restore, and a restore that has lost its locks. Pure.
//
// A finished restore leaves no lock, and one by prefix changes no generation. What remains of it
// is its record in State::restores.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/state.hpp"
#include "cluster/state/view.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// restore_conflict if a restore has taken locks after `epoch`.
std::optional<Problem> problem_with_restore_since(const cluster::State& state, Epoch epoch);

/// Why `restore` may not write the key or, without one, change the bucket. Where locks overlap, the
/// newest holds the key. restore_conflict, or stale_epoch if this node may only be behind.
std::optional<Problem> problem_with_restore_lock(const cluster::State& state, std::uint64_t restore,
                                                 const std::string& bucket,
                                                 std::optional<std::string_view> key);

/// The names of the nodes that may hold or accept writes of the bucket, and are not `present`.
std::vector<std::string> absent_holders(const cluster::State& state, const std::string& bucket,
                                        const std::function<bool(NodeId)>& present);

/// Those of an eventual bucket if they could acknowledge a write among themselves; otherwise none.
std::vector<std::string> absent_writers(const cluster::State& state, const cluster::View& view,
                                        const std::string& bucket,
                                        const std::function<bool(NodeId)>& present);

/// A retryable problem, unless every such node has `drained` its writes after a lock.
std::optional<Problem> problem_with_drain(const cluster::State& state, const std::string& bucket,
                                          const std::function<bool(NodeId)>& drained);

}  // namespace ouro::api
