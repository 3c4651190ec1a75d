// Whether unreachable nodes may have keys of a bucket that a change of its properties depends on.
// Pure.
#pragma once

#include "cluster/state/state.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

namespace ouro::cluster {

/// Whether the bucket has properties of its own.
bool is_configured(const State& state, const std::string& name);

/// Whether it matters for a change between these properties that the bucket has keys.
bool depends_on_keys(const BucketProperties& before, const BucketProperties& after);

/// The names of the unreachable nodes that may have keys of the bucket.
std::vector<std::string> unreachable_holders(const State& state, const std::string& name,
                                             const std::function<bool(NodeId)>& reachable);

/// How many unreachable holders can have the only copies of a key: usually as many as acknowledge
/// a write. One is enough if a configured bucket moves, because a write with w=1 would be lost. An
/// unconfigured bucket does not wait for that one; its keys follow
/// (kv/maintenance/former_keys.hpp). Nor does it wait for a whole region: those of `silent` that
/// form one are added to the result. So are those outside the arc that has the most silent holders.
std::size_t unseen_from(const State& state, const std::string& name, const BucketProperties& wanted,
                        const std::vector<std::string>& silent);

}  // namespace ouro::cluster
