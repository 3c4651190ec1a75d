// The third database of a node, which holds the replicas of strong buckets.
#pragma once

#include "base/file_system.hpp"
#include "base/lane.hpp"
#include "base/result.hpp"
#include "engine/db.hpp"
#include "runtime/world.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace ouro::node {

/// StrongMemory::engine is memory_mib divided by this.
constexpr std::size_t strong_engine_divisor = 4;

/// The part of memory_mib that strong buckets take from the cache of `data`, once there are any.
struct StrongMemory {
  std::size_t engine = 0;
  std::size_t logs = 0;  ///< Raft logs, on all loops together.
};
StrongMemory plan_strong_memory(std::size_t memory_bytes);

/// It has neither a directory nor a thread before it is first needed.
class StrongDatabase {
 public:
  /// Makes the lanes, once. On the control loop.
  void prepare(World& world);
  /// After prepare(). Opening, deleting and repairing replicas happens here.
  Lane& upkeep_lane() { return *upkeep_; }
  /// While the database is open.
  Lane& commit_lane() { return *commit_; }

  struct Options {
    std::string directory;
    std::uint64_t identity = 0;
    std::size_t memory_bytes = 0;
    std::size_t memtable_bytes = 0;
  };
  /// Blocks. If the database is corrupt it is repaired, which keeps the replaced files in lost/.
  Status open(FileSystem& files, const Options& options);
  /// Null until it is open. Any thread.
  engine::Db* db() const { return open_.load(); }

  /// Destroys what waits for the lanes, and the database.
  void shut();

 private:
  // Lanes outlive the database that works on them.
  std::unique_ptr<Lane> commit_, flush_, compaction_, idle_compaction_;
  std::unique_ptr<engine::Db> db_;
  std::unique_ptr<Lane> upkeep_;
  std::atomic<engine::Db*> open_ = nullptr;
};

}  // namespace ouro::node
