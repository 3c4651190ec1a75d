// The settings and the environment that the parts of an open database share.
#pragma once

#include "base/file_system.hpp"
#include "base/lane.hpp"
#include "engine/common/lifeline.hpp"
#include "engine/maintenance.hpp"
#include "engine/options.hpp"
#include "engine/wal/wal_format.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

namespace ouro::engine {

/// Owned by the database, whose parts only read it. Thread-safe.
struct DbConfig {
  /// Runs `job` on `lane`, unless the database has begun to close by then.
  template <class Function>
  void post(Lane& lane, Function job) const {
    lane.post([guard = lifeline, job = std::move(job)] {
      if (!guard->enter()) return;
      job();
      guard->leave();
    });
  }

  /// The inverse of `disk_ids`.
  TableId caller_id(TableId on_disk) const {
    return static_cast<TableId>(std::ranges::find(disk_ids, on_disk) - disk_ids.begin());
  }

  const Options options;                ///< With the tables in their order on disk.
  const std::vector<TableId> disk_ids;  ///< Position in the caller's Options::tables -> id on disk.
  const DbIdentity identity;
  FileSystem& files;
  const Lanes lanes;
  const std::shared_ptr<Lifeline> lifeline = std::make_shared<Lifeline>();

  // Maintenance::manage() sets these once, in this order, before the first commit.
  MaintenancePolicy policy = {};
  std::atomic<bool> managed = false;
};

}  // namespace ouro::engine
