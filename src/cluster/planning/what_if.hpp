// What would happen if? Questions about a cluster that is not changed by them.
//
// Pure: a state and a wish in, an answer out.
#pragma once

#include "cluster/state/state.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster {

/// What keys with one N could still do while some nodes are down. Arcs ascending.
struct Outage {
  unsigned n = 0;
  std::vector<std::string> buckets;  ///< Configured ones with that N, by name; the first 100.
  bool defaults = false;             ///< All buckets that were never configured too.
  std::vector<ring::Arc> no_reads;   ///< Fewer replicas are left than a read needs.
  std::vector<ring::Arc> no_writes;
  std::vector<ring::Arc> no_replica;  ///< All replicas are down.
  std::size_t weakened = 0;           ///< Arcs with a replica that is down.
  Layout regions = {};                ///< Of these buckets; empty in a cluster without regions.
  Scope scope = Scope::local;
  std::optional<RegionId> region = {};  ///< The serving one, for `local` in several regions.
};

/// By layout, scope and serving region. For the bucket that needs most answers; nodes that were
/// declared lost are down as well.
std::vector<Outage> outages(const State& state, const std::set<NodeId>& down);

/// The state with new nodes, named new1 and so on, that wait to join, and others staged to leave,
/// beside what is staged already: plan_change() tells the rest. Errors: those of apply().
/// `regions` names the region of each seat in `join`; where it is short or empty, that is the
/// first.
Result<State> imagine(const State& state, const std::vector<Seat>& join,
                      const std::vector<NodeId>& leave,
                      const std::vector<std::string>& regions = {});

}  // namespace ouro::cluster
