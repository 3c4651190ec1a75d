// Which buckets take no values for a moment? Dropped ones whose names are about to be forgotten
// (apply_names.cpp), and in views those that are about to be configured (HoldBucket).
#pragma once

#include "cluster/state/state.hpp"
#include "cluster/state/view.hpp"

#include <string>
#include <vector>

namespace ouro::cluster {

/// If not, writes wait for the next epochs.
inline bool takes_values(const BucketProperties& bucket) { return bucket.value_max > 0; }

/// The names that are about to be forgotten, ascending.
std::vector<std::string> closed_names(const State& state);

}  // namespace ouro::cluster
