// Which replicas a read asks in a cluster with regions, and how many of them must respond. Pure.
#pragma once

#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "kv/model/read_quorum.hpp"
#include "kv/request.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// The parts of `replicas` in each of which a read on node `self` needs its quorum. The part in the
/// node's own region comes first.
[[nodiscard]] cluster::ListParts read_lists(const cluster::View& view,
                                            std::span<const NodeId> replicas, cluster::Scope scope,
                                            NodeId self);

/// Whether a scan of the bucket counts over several regions in some arc. `scope` is the request's.
[[nodiscard]] bool is_global(const cluster::View& view, std::string_view bucket,
                             std::optional<cluster::Scope> scope);

/// A read that needs most of the primaries must not be followed by an older result of that kind, so
/// `pr` of them must hold its result first.
[[nodiscard]] constexpr ReadNeed read_need(std::size_t r, std::size_t pr, std::size_t replicas) {
  return {r, pr, 2 * pr > replicas ? pr : 0};
}

/// The quorum in each of `lists`, capped at its size. Failure invalid_argument if a number of the
/// request exceeds the largest list, or if the request's `pr` exceeds its `r`.
[[nodiscard]] Outcome<ReadNeeds> read_needs(const Get& request,
                                            const cluster::BucketProperties& bucket,
                                            const cluster::ListParts& lists);

/// Reorders `replicas` so that they begin with the first `r` of each list. The order is otherwise
/// kept.
void put_quorums_first(std::vector<ReadReplica>& replicas, const ReadNeeds& needs);

/// The response to a `global` read of a replica that was refilled from its own region only.
[[nodiscard]] Error refilled_regionally();

/// "region eu" or "regions eu, us": those of `nodes`.
[[nodiscard]] std::string regions_text(const cluster::View& view, std::span<const NodeId> nodes);

}  // namespace ouro::kv
