// The steps of a rebuild (range_rebuild.hpp) that choose sources and fetch arcs, and the record of
// a repaired database.
//
// `ouro engine repair` keeps what is readable, but the arc clocks still claim the rest. A write
// that was seen and is missing counts as deleted, so reads would delete it everywhere. The node
// therefore gives up all its clocks, and rebuilds all its arcs (rule R17).
#pragma once

#include "base/file_system.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/transfer/transfer_homes.hpp"
#include "runtime/clock.hpp"
#include "runtime/peers.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace ouro::kv {

struct RepairedNode {
  engine::Db& db;
  FileSystem& files;
  std::string directory;  ///< The database's.
  TransferHomes& homes;
  const cluster::Metadata& metadata;
  Clock& clock;
  NodeId self{};
  const bool& closing;  ///< Then nobody waits for it any more.
};

/// Names the repairs that a database has been through; 0: none that changed anything.
Result<std::uint64_t> hash_of_lost(FileSystem& files, const std::string& database);

/// Durably gives up the clock of each arc. Error busy if the engine cannot take that now.
Task<Status> give_up_clocks(RepairedNode& node, std::vector<ArcId> arcs);

/// How many other owners must deliver an arc so that one of them has every write that a majority
/// of `owners` acknowledged. Lost owners are not awaited. 0 if there is no other owner.
std::size_t sources_needed(const cluster::View& view, std::span<const NodeId> owners, NodeId self);

/// The parts of `owners` from which `self` can refill an arc; sources_needed() of any one suffice.
/// That is its own region or, if it is the only replica there, each other region. Empty if there is
/// no other owner.
cluster::ListParts refill_sources(const cluster::View& view, std::span<const NodeId> owners,
                                  NodeId self);

/// The arcs of `self` that have no refill_sources(), such as those of a bucket with n=1.
std::set<ArcId> unreplicated_arcs(const cluster::View& view, NodeId self);
/// Whether `self` has any other arc.
bool shares_an_arc(const cluster::View& view, NodeId self);

/// Pulls the arc from refill_sources(). True if enough of them delivered it.
Task<bool> refill_arc(RepairedNode& node, ArcId arc);

/// Whether `sources` have every write that a majority of all `owners` acknowledged, unless it is on
/// lost nodes only: they are sources_needed() of all owners, and of those in each other region.
bool covers_all_regions(const cluster::View& view, std::span<const NodeId> owners, NodeId self,
                        std::span<const NodeId> sources);

/// Fetches what an arc that was filled from this region still lacks to count for reads with
/// Scope::global. True if covers_all_regions() holds, or if all its owners are in one region.
Task<bool> complete_across_regions(RepairedNode& node, ArcId arc, const Peers& peers);

/// Whether some arcs await that (kv/transfer/regional_mark.hpp). Also true if it cannot be read.
bool is_regional(const RepairedNode& node);

/// Whether the database was repaired, and its arcs have not all been rebuilt since. After a new
/// repair it gives up all clocks, so call it before the node answers any peer. `waiting`, if set,
/// is called while the database rejects writes. All releases use the same record, so each resumes
/// what another has begun.
Task<Result<bool>> begin_refill(RepairedNode& node, std::function<void()> waiting);
/// Durably records that all arcs were rebuilt.
Task<Status> end_refill(RepairedNode& node);

}  // namespace ouro::kv
