// Where every change of a key happens: one place per key and node, one change after the other.
//
// An arc has one home loop on a node. There its clock is kept in memory, ahead of the disk by the
// changes under way, and each read-merge-write of a key runs here over that newest state; so two
// writes of a key never lose each other and dots are minted in order. Clock, object and dot log go
// to the engine in one atomic batch (rule R3 of the replication model); what other nodes or clients
// see of a change waits until it is durable (R7).
#pragma once

#include "kv/replica/arc_gate.hpp"
#include "kv/replica/arc_upkeep.hpp"
#include "kv/replica/home_committer.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/replica/index_writer.hpp"
#include "kv/replica/key_writer.hpp"
#include "kv/replica/stream_merger.hpp"

namespace ouro::kv {

/// The arcs whose home is one event loop; for use on that loop only. It owns and loads seven
/// objects, of which each uses only those before it. Borrows what it is given.
class HomeStore {
 public:
  using Parts = HomeParts;
  explicit HomeStore(Parts parts);
  HomeStore(const HomeStore&) = delete;
  HomeStore& operator=(const HomeStore&) = delete;

  /// Reads the clocks of all arcs at home here. Before anything else, on any thread.
  Status load();

  const HomeState& state() const { return state_; }
  LongHistories& long_histories() { return state_.long_histories; }
  HomeCommitter& committer() { return committer_; }
  ArcGate& gate() { return gate_; }
  KeyWriter& writer() { return writer_; }
  StreamMerger& streams() { return streams_; }
  const StreamMerger& streams() const { return streams_; }
  ArcUpkeep& upkeep() { return upkeep_; }
  IndexWriter& indexer() { return indexer_; }

 private:
  Status load_stamps();
  Status load_inherited();
  Status load_indexes();
  Status load_streams();

  HomeState state_;
  HomeCommitter committer_;
  ArcGate gate_;
  KeyWriter writer_;
  StreamMerger streams_;
  ArcUpkeep upkeep_;
  IndexWriter indexer_;
};

}  // namespace ouro::kv
