// Region names in requests and responses. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/state.hpp"
#include "cluster/state/view.hpp"

#include <string_view>
#include <vector>

namespace ouro::api {

/// Whether documents have fields for regions: there are several, or the only one has been named.
bool shows_regions(const cluster::State& state);
bool shows_regions(const cluster::View& view);

/// The regions that have members: `first`, then the others by id.
std::vector<cluster::RegionId> regions_from(const cluster::State& state, cluster::RegionId first);

/// Problem: unknown_region (404), which lists the regions.
Checked<cluster::RegionId> find_region(const cluster::State& state, std::string_view name);

/// Reads "eu:3,us:3". Problems: bad_body, unknown_region, and refused for a bad count or a
/// repetition.
Checked<cluster::Layout> parse_layout(const cluster::State& state, std::string_view text);

}  // namespace ouro::api
