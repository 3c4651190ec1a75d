// Whom does a request go to, and how many must answer?
#pragma once

#include "base/node_id.hpp"
#include "kv/model/node_list.hpp"
#include "kv/request.hpp"

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace ouro::kv {

using Reachable = std::function<bool(NodeId)>;

/// Like majority_of_each, for all replicas of each list.
constexpr unsigned all_of_each = majority_of_each + 1;

/// `requested`; the majority of `replicas` for 0 and majority_of_each, and all for all_of_each.
std::size_t quorum_size(unsigned requested, std::size_t replicas);

/// The same, but at most `replicas`.
std::size_t capped_quorum(unsigned requested, std::size_t replicas);

/// Whether a write that needs `pw` of so many replicas is strict, and has others to read from.
constexpr bool is_strict_write(std::size_t pw, std::size_t replicas) {
  return replicas > 1 && 2 * pw > replicas;
}

/// The r or w of a request: what the request says, else the bucket's, where the bucket's 0 means a
/// majority. Failure invalid_argument if it is not in 1 .. replicas; `name` is "r" or "w".
Outcome<std::size_t> checked_quorum(std::string_view name, std::optional<unsigned> requested,
                                    unsigned bucket_default, std::size_t replicas);

/// How many must answer a read, and how many of them must be primaries.
struct ReadDemands {
  std::size_t r = 1;
  std::size_t pr = 0;  ///< At most r.
};
/// Failure invalid_argument for what cannot be: r or pr beyond the replicas, or a request whose own
/// pr exceeds its own r. Where only one of the two is the request's, r is raised to pr.
Outcome<ReadDemands> read_demands(const Get& request, const cluster::BucketProperties& bucket,
                                  std::size_t replicas);

/// What a read of a node will take.
using Expected = std::function<Duration(NodeId)>;
/// Whether writes are kept for a node that it has yet to get: its answer may be an old one.
using Behind = std::function<bool(NodeId)>;

/// The members of a preference list in the order in which to ask them: the reachable ones (self
/// always is), those that answer quickly before those that are clearly slower or behind, and then
/// the others. Of equals self comes first, else it is the list's order.
NodeList order_for_read(std::span<const NodeId> preference_list, NodeId self,
                        const Reachable& reachable, const Expected& expected,
                        const Behind& behind = {});

/// Who may coordinate a write, best first: the reachable primaries (self always is) in the list's
/// order. Empty: a fallback must.
NodeList write_coordinators(std::span<const NodeId> preference_list, NodeId self,
                            const Reachable& reachable);

}  // namespace ouro::kv
