// Which buckets are less redundant than the cluster could keep them, for `ouro doctor`. Pure.
#pragma once

#include "cluster/state/state.hpp"

#include <string>
#include <vector>

namespace ouro::cluster {

/// Buckets with the same weakness.
struct Exposure {
  enum class Kind : std::uint8_t {
    one_region,   ///< They do not survive the loss of `region`.
    one_replica,  ///< They do not survive the loss of a disk.
    few_nodes,    ///< `region` has fewer nodes than they have replicas there.
    not_durable,  ///< Their writes are acknowledged before they are synced.
    two_voters,   ///< They are strong, and need both of their replicas.
  };

  Kind kind = Kind::one_region;
  std::string region{};
  bool defaults = false;               ///< All that follow the defaults, which `buckets` omits.
  std::vector<std::string> buckets{};  ///< Ascending.
  std::string fix{};                   ///< A command for the defaults, or else the first bucket.
};

[[nodiscard]] std::vector<Exposure> exposures(const State& state);

}  // namespace ouro::cluster
