// The databases of a node and the lanes they work on.
#pragma once

#include "base/file_system.hpp"
#include "base/lane.hpp"
#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/storage/expiry.hpp"
#include "node/config.hpp"
#include "runtime/read_pool.hpp"
#include "runtime/world.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::engine {
class EncryptedFileSystem;
}  // namespace ouro::engine

namespace ouro::node {

// The tables of the metadata database.
constexpr engine::TableId system_table = 0;
constexpr engine::TableId raft_table = 1;

/// The metadata database of a node's directory. `identity` names it if it is made now.
Result<std::unique_ptr<engine::Db>> open_meta(FileSystem& files, const std::string& directory,
                                              std::uint64_t identity, Lane& commit,
                                              Lane& background);

/// Metadata has a database of its own, so that it never waits for data nor pins its log.
struct Storage {
  /// Calls `prepare` once the directory is pinned, before any database is read.
  static Result<Storage> open(World& world, const NodeConfig& config,
                              const std::function<Status()>& prepare = nullptr);

  /// Whether new files are encrypted. Any thread.
  bool encrypts() const;
  /// The database in the subdirectory `name`; null if it is not open. On the control loop.
  engine::Db* database(std::string_view name) const;
  /// All that are open. On the control loop.
  std::vector<engine::Db*> databases() const;
  /// The lane that writes the log of an open database. On the control loop.
  Lane& commit_lane_of(std::string_view name) const;

  /// Of the node's directory. First, so that it outlives everything that writes there.
  std::unique_ptr<FileLock> pin;
  /// Every database must be opened through this: `encrypted` if there is one, else `disk`.
  FileSystem* files = nullptr;
  FileSystem* disk = nullptr;
  std::shared_ptr<engine::EncryptedFileSystem> encrypted;  ///< Null without master keys.
  /// Set by the owner of the database "strong". Returns null until that is open.
  std::function<engine::Db*()> strong_database;
  std::function<Lane&()> strong_commit_lane;   ///< Set with strong_database.
  std::function<bool()> has_strong_directory;  ///< Set with strong_database.
  std::unique_ptr<Lane> key_lane;              ///< Null without master keys.

  // Lanes outlive the databases that work on them: declared before.
  std::unique_ptr<Lane> commit_lane, flush_lane, meta_lane, meta_background, scrub_lane,
      transfer_lane, plan_lane, upkeep_lane, idle_compaction_lane;
  std::unique_ptr<ReadPool> read_lanes;
  std::vector<std::unique_ptr<Lane>> compaction_lanes;
  std::unique_ptr<kv::ExpiryHorizon> horizon = std::make_unique<kv::ExpiryHorizon>();
  std::unique_ptr<engine::Db> meta;
  std::unique_ptr<engine::Db> data;
};

/// Lets a database of keys write the newest table and value files. Earlier releases cannot read
/// them, so the cluster must have feature_level_base.
void enable_current_formats(engine::Db& db, const NodeConfig& config);

}  // namespace ouro::node
