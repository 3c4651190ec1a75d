// Chooses the one receiver that streams an arc into a region which has no copy of it.
#pragma once

#include "cluster/liveness.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/state.hpp"
#include "kv/model/storage_key.hpp"

#include <optional>

namespace ouro::kv {

struct RegionalSource {
  NodeId node{};
  bool covered = false;  ///< False: it is still streaming, and the other receivers wait for it.

  bool operator==(const RegionalSource&) const = default;
};

/// The receiver in the region of `self` from which `self` streams the arc, before it obtains the
/// fence clocks of the old owners itself. Nothing if `self` is no receiver, if its region has a
/// live old owner, or if `self` is the one that streams across the link. The receivers of an arc
/// have the same order in all families, so they never wait for each other in a cycle.
[[nodiscard]] std::optional<RegionalSource> regional_source(const cluster::State& state,
                                                            const cluster::ArcLists& lists,
                                                            const cluster::LivenessView& liveness,
                                                            NodeId self, ArcId arc);

}  // namespace ouro::kv
