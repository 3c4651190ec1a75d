// The members and metadata votes of each region. Pure.
#pragma once

#include "api/http/json.hpp"
#include "api/http/json_parts.hpp"
#include "cluster/state/state.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::api {

struct RegionStatus {
  cluster::RegionId id{};
  std::string name{};
  bool first = false;
  std::size_t nodes = 0;  ///< Without those that were declared lost.
  std::size_t up = 0;
  std::size_t votes = 0;  ///< In the metadata group.
  bool majority = false;  ///< Its votes alone are a majority.
};

/// The first region first.
std::vector<RegionStatus> region_statuses(const cluster::State& state,
                                          const std::vector<NodeId>& voters,
                                          const Reachable& is_up);

/// An entry of `regions` in /v1/cluster and /v1/overview.
Json region_entry(const RegionStatus& region);

}  // namespace ouro::api
