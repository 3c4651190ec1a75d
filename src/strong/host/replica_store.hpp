// How one shard replica is kept in the `strong` database: loading, founding, resetting, deleting,
// and the changes of each turn. All but stage_turn() block, so they run on a lane.
#pragma once

#include "raft/core.hpp"
#include "strong/host/shard_format.hpp"

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

/// The databases of a node, and what `meta` says about the other one.
struct ShardDisk {
  engine::Db* db = nullptr;
  engine::Db* meta = nullptr;
  engine::TableId marks_table = 0;  ///< In `meta`: has a row for each group founded or joined here.
  DiskIdentity identity{};
  /// Groups up to this era count as founded here, because their marks may be lost.
  Era founded_up_to = 0;
};

/// What is on disk, or queued for it.
struct DiskPosition {
  AppliedState applied{};
  raft::Index first = 1;  ///< The stored entries. `first` may be before the log in memory.
  raft::Index last = 0;
  raft::Index memory_first = 1;  ///< The entries from here on are in memory too.
  RetainedLog recorded{};        ///< The row retained_log_key.
};

struct StoredReplica {
  ReplicaHeader header{};
  raft::Stored raft{};
  DiskPosition position{};
  std::uint64_t retained_bytes = 0;  ///< Of the stored entries before `raft.entries`.
  /// Its instance ID, if mark_instance() must record that before the replica is readmitted.
  std::optional<std::string> unmarked_instance{};
};

/// Keys of one table that a quarantine is about to lose.
struct LostRange {
  engine::TableId table = 0;
  engine::Range keys{};
};

struct ReplicaOrder {
  ShardId id{};
  Era group = 0;
  std::vector<NodeId> founders{};
  NodeId self{};
  Epoch epoch = 0;             ///< Of the view that says all this.
  bool damaged = false;        ///< Some of its entries or rows are unreadable.
  std::uint64_t nonce = 1;     ///< Random and not 0: raft::HardState::forgot, if that is needed.
  std::size_t tail_bytes = 0;  ///< How much of the log before the snapshot to load.
  bool evicted = false;        ///< It is to be reset, and its rows are to be deleted.
  /// Where it is damaged. With this, it keeps its vote and its log if only rows or applied entries
  /// are lost.
  std::optional<LostRange> lost{};
};

/// Loads the replica and durably brings it in line with `order`. A founder founds a group once;
/// every other replica that is empty, damaged or of an earlier group starts as `forgot`, and keeps
/// its rows until a snapshot replaces them. Errors: unsupported, the engine's.
Result<StoredReplica> open_replica(const ShardDisk& disk, const ReplicaOrder& order);

/// Records in `meta` which copy of the replica votes and acknowledges in `group` from now on. Any
/// other copy, as on a volume that is not mounted, will start as `forgot`.
Status mark_instance(const ShardDisk& disk, ShardId id, Era group, std::string_view instance);

/// The replicas of which anything is stored in `table`.
Result<std::set<ShardId>> stored_replicas(engine::Db& db, engine::TableId table);
/// Deletes the replica unless it has seen a later epoch than `epoch`. Returns whether it did.
Result<bool> delete_replica(engine::Db& db, ShardId id, Epoch epoch);
/// engine::discard_range(), which is skipped if the range is empty already.
Status clear_range(engine::Db& db, engine::TableId table, const engine::Range& range);

/// Reads consecutive entries from `from` to at most `to`, until `bytes_max` is reached. Error
/// corruption if one is missing.
Result<std::vector<raft::Entry>> read_log(engine::Db& db, ShardId id, raft::Index from,
                                          raft::Index to, std::size_t bytes_max);

/// Deletes the entries before `end` without tombstones. After an error, any of them may be gone.
Status discard_entries(engine::Db& db, ShardId id, raft::Index end);

/// The most entries that one turn trims, unless a snapshot replaces the whole log.
constexpr raft::Index trimmed_entries_max = 8192;

struct TurnWrites {
  std::span<const raft::Entry> committed{};
  const raft::Ready* ready = nullptr;
  raft::Index keep_from = raft::number_max;  ///< Entries from here on stay after leaving memory.
  /// The size of those that have left it.
  std::uint64_t retained_bytes = 0;
  /// Takes the place of an incomplete slot once its entry is applied.
  std::optional<SlotReplacement> replacement{};
};

/// Adds the rows of the committed entries, then the Ready, to `batch`, and returns the position
/// after it. A snapshot beyond the applied index carries an AppliedState, which switches the slot.
Result<DiskPosition> stage_turn(engine::Batch& batch, ShardId id, DiskPosition position,
                                const TurnWrites& writes);

}  // namespace ouro::strong
