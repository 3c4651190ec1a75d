// States with regions for tests of the metadata.
#pragma once

#include "base/feature.hpp"
#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/layouts.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::testing {

constexpr RegionId eu{0}, us{1}, ap{2};

template <class T>
T required(Result<T> result) {
  INFO((result ? "" : result.error().message));
  REQUIRE(result.has_value());
  return *std::move(result);
}

/// Node i + 1 is in `regions[i]`.
inline Founding founding_in(const std::vector<std::string>& regions, std::uint32_t arcs = 8) {
  Founding made = founding(static_cast<std::uint32_t>(regions.size()), arcs);
  made.feature_level = level_of(Feature::regions);
  for (Founder& founder : made.founders) {
    founder.member.features.max = level_of(Feature::regions);
    founder.region = regions.at(to_integer(founder.id) - 1);
  }
  return made;
}

inline State founded_in(const std::vector<std::string>& regions, std::uint32_t arcs = 8) {
  return required(found(founding_in(regions, arcs)));
}

/// The same at the level of serving().
inline State serving_in(const std::vector<std::string>& regions, std::uint32_t arcs = 8) {
  Founding made = founding_in(regions, arcs);
  made.feature_level = feature_level_base;
  for (Founder& founder : made.founders) founder.member.features.max = feature_level_max;
  return required(found(made));
}

/// Nodes 1 to 3 in eu, and 4 to 6 in us.
inline State two_regions() { return founded_in({"eu", "eu", "eu", "us", "us", "us"}); }

inline State serving_in_two() { return serving_in({"eu", "eu", "eu", "us", "us", "us"}); }

inline BucketProperties stored_in(Layout layout) {
  BucketProperties properties;
  properties.n = replica_count(layout);
  properties.regions = std::move(layout);
  return properties;
}

/// Returns the bucket's family.
inline unsigned set_regions(State& state, const std::string& name, Layout layout,
                            BucketContent content = BucketContent::nothing) {
  done(state, SetBucket{name, stored_in(std::move(layout)), content});
  return bucket(state, name).family();
}

inline void create_strong(State& state, const std::string& name,
                          const BucketProperties& properties) {
  const Epoch since = done(state, CreateStrong{name, CreateStep::suspend, 0, properties}).epoch;
  done(state, CreateStrong{name, CreateStep::confirm, since, properties});
  done(state, CreateStrong{name, CreateStep::activate, since, properties});
}

inline Join join_in(std::string region, std::uint64_t instance, std::uint32_t weight = 1) {
  return {level_3_registration(instance),
          "j" + std::to_string(instance),
          {"", weight},
          {},
          std::move(region)};
}

inline TopologyPlan commit_staged(State& state) {
  TopologyPlan planned = required(plan_change(state, {}));
  done(state, commit_of(planned));
  return planned;
}

inline bool mentions(const std::string& text, const std::string& part) {
  return text.contains(part);
}

}  // namespace ouro::cluster::testing
