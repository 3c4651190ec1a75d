// How many arcs have all their replicas, and how many can still be read and written?
#pragma once

#include "cluster/state/view.hpp"

#include <cstddef>
#include <functional>

namespace ouro::api {

struct ArcHealth {
  std::size_t total = 0;
  std::size_t full = 0;         ///< Every replica is up.
  std::size_t quorum = 0;       ///< Some are not, but a majority is: all goes on.
  std::size_t unavailable = 0;  ///< Reads and writes that ask for a majority fail.

  bool operator==(const ArcHealth&) const = default;
};

/// For buckets with `n` replicas. While an arc moves it is as good as the worse of its lists.
/// With regions, an arc counts by its worst state in the regions that have a node up, because local
/// requests do not need the others.
ArcHealth arc_health(const cluster::View& view, unsigned n, const std::function<bool(NodeId)>& up);

/// For buckets with the default replica count in `region`. All zero if the region owns no arcs.
ArcHealth region_arc_health(const cluster::View& view, cluster::RegionId region,
                            const std::function<bool(NodeId)>& up);

}  // namespace ouro::api
