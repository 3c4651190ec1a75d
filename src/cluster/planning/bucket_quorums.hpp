// Buckets whose r, w, pr or pw cannot be met.
#pragma once

#include "cluster/state/state.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cluster {

/// A quorum of a bucket that is larger than the number of nodes that can count for it.
struct UnmetQuorum {
  std::string bucket;         ///< Empty: the defaults.
  std::string_view property;  ///< "r", "w", "pr" or "pw".
  std::size_t required = 0;
  std::size_t available = 0;
};

/// The first `listed_max` of them, and how many there are in all.
struct UnmetQuorums {
  static constexpr std::size_t listed_max = 10;

  std::vector<UnmetQuorum> listed;
  std::size_t count = 0;
  bool capped = false;  ///< With regions, requests lower an oversized quorum to the replica count.
};

/// The numeric quorums that exceed the replica count with the owners of `table`. Every request that
/// uses one of them is rejected, unless `capped`. Quorums that `before` cannot meet either are left
/// out.
UnmetQuorums oversized_quorums(const State& state, const Table& table,
                               const Table* before = nullptr);

/// The quorums that some arc cannot meet because nodes are down, one for each bucket. Left out are
/// rejected quorums, and buckets with the default n while an arc has lost its majority. So is a
/// region in which a `local` bucket with several regions has lost it.
UnmetQuorums unreachable_quorums(const State& state, const std::function<bool(NodeId)>& is_up);

/// "bucket ledger has w=3", or "the bucket defaults have w=3".
std::string describe(const UnmetQuorum& quorum);
/// A command that lowers the quorum to what is available.
std::string lowering_command(const UnmetQuorum& quorum);

}  // namespace ouro::cluster
