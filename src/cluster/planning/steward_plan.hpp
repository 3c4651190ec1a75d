// What does a running change need next? Pure: states in, arcs out.
#pragma once

#include "cluster/state/arc_lists.hpp"
#include "cluster/state/state.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <vector>

namespace ouro::cluster {

/// How many arcs the leader lets be on their way to one node.
std::size_t arcs_per_node(const State& state);

/// The arcs that may begin to move now, ascending: as many as leave every node with at most
/// `per_node` arcs coming in. Others wait, so that each arc is done soon after it began. None if
/// the change stands still: what has not moved need not go back. Arcs for which `waits` holds are
/// skipped.
std::vector<ring::Arc> arcs_to_start(const State& state, const ArcLists& lists,
                                     std::size_t per_node,
                                     const std::function<bool(ring::Arc)>& waits = {});

struct ReceiverReports {
  NodeId node{};
  std::set<ring::Arc> reported{};  ///< As covered, whether or not the state shows it yet.
};

/// Of the receiver's next arcs, those that arcs_to_start() cannot choose before it reports another
/// one, whatever other nodes report. In move order, and at most four times arcs_per_node().
std::vector<ring::Arc> arcs_out_of_reach(const State& state, const ArcLists& lists,
                                         const ReceiverReports& receiver,
                                         const std::function<bool(ring::Arc)>& waits = {});

/// Whose word the arcs in read_new wait for: nodes that do not know yet that the arc is read
/// elsewhere could answer a read among themselves, with what they have. By node, the epoch that it
/// must have applied. Lost nodes answer nobody.
std::map<NodeId, Epoch> words_needed(const State& state, const ArcLists& lists);

/// Decides whether enough old owners know that an arc is read elsewhere. Borrows its arguments.
class ConfirmationRule {
 public:
  ConfirmationRule(const State& state, const ArcLists& lists);

  /// Whether those that are neither `confirmed` nor lost are too few for a read of any scope.
  bool is_met(ring::Arc arc, unsigned family, const std::function<bool(NodeId)>& confirmed);

 private:
  std::size_t enough_to_read(unsigned family, const CountedList& list);

  const State& state_;
  const ArcLists& lists_;
  const std::set<unsigned> keyless_;
  std::map<std::tuple<unsigned, std::size_t, Span>, std::size_t> fewest_;  // buckets are many
};

/// The arcs in read_new of which so many old owners know that the others are too few for a read
/// of any scope, ascending. `applied`: what each node is known to have applied.
std::vector<ring::Arc> arcs_to_finish(const State& state, const ArcLists& lists,
                                      const std::map<NodeId, Epoch>& applied);

/// Whether the running change gives arcs to a joiner that was declared lost, and can be rolled
/// back. Completing it would leave those arcs a replica short.
bool should_roll_back(const State& state);

/// Whether the running change waits only for shards that cannot move without the `unreachable`
/// regions. A cut can last for days, and no other change could begin meanwhile.
bool should_defer_shards(const State& state, const std::set<RegionId>& unreachable);

}  // namespace ouro::cluster
