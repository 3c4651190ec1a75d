#include "api/http/region_names.hpp"

#include "api/http/text.hpp"

#include <algorithm>
#include <optional>

namespace ouro::api {

bool shows_regions(const cluster::State& state) {
  return cluster::has_regions(state) ||
         cluster::region_name(state, state.table.first) != cluster::default_region;
}

bool shows_regions(const cluster::View& view) {
  return view.has_regions() || view.region_name(view.first_region()) != cluster::default_region;
}

std::vector<cluster::RegionId> regions_from(const cluster::State& state, cluster::RegionId first) {
  std::vector<cluster::RegionId> all{first};
  for (const auto& [region, name] : state.regions)
    if (region != first) all.push_back(region);
  return all;
}

Checked<cluster::RegionId> find_region(const cluster::State& state, std::string_view name) {
  if (const auto region = cluster::region_named(state, name)) return *region;
  std::string known;
  for (const cluster::RegionId region : regions_from(state, state.table.first))
    known.append(known.empty() ? "" : ", ").append(cluster::region_name(state, region));
  return Problem(404, "unknown_region",
                 "there is no region named \"" + std::string(name.substr(0, 80)) +
                     "\" in this cluster; its regions are " + known);
}

Checked<cluster::Layout> parse_layout(const cluster::State& state, std::string_view text) {
  cluster::Layout layout;
  for (std::size_t begin = 0; !text.empty() && begin <= text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    const std::string_view part = text.substr(begin, end - begin);
    begin = end + 1;
    const std::size_t colon = part.rfind(':');
    const std::optional<unsigned> count =
        colon == std::string_view::npos ? std::nullopt : parse_number(part.substr(colon + 1));
    if (!count)
      return Problem(400, "bad_body",
                     "\"regions\" must list regions with their replica counts, such as eu:3,us:3");
    if (*count < 1 || *count > cluster::RegionLimits::replicas)
      return Problem(422, "refused",
                     "a region stores from 1 to " +
                         std::to_string(cluster::RegionLimits::replicas) + " replicas, not " +
                         std::to_string(*count));
    const Checked<cluster::RegionId> region = find_region(state, part.substr(0, colon));
    if (!region) return region.error();
    if (std::ranges::count(layout, *region, &cluster::RegionReplicas::region) > 0)
      return Problem(
          422, "refused",
          "\"regions\" lists " + std::string(part.substr(0, colon)) + " twice: list it once");
    layout.push_back({*region, *count});
  }
  return layout;
}

}  // namespace ouro::api
