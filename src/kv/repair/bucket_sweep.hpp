// How the data of dropped buckets leaves the disk.
//
// A dropped bucket, or one that was made anew, has another generation in its storage keys, so
// nobody sees what it held. Those keys lie all over the arcs: once after every such change the
// table is read through at the governor's pace, and they are removed.
#pragma once

#include "base/lane.hpp"
#include "cluster/administration.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/flow/governor.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

namespace ouro::kv {

/// For one loop of a node. Borrows its parts.
class BucketSweep {
 public:
  struct Parts {
    engine::Db& db;
    Lane& lane;
    Loop& loop;
    const cluster::Metadata& metadata;
    const cluster::Administration& administration;
    Governor& governor;
    /// After a change; what was begun before it is fenced off by then.
    Duration interval = std::chrono::seconds(10);
  };
  explicit BucketSweep(Parts parts);

  void start();
  Task<void> close();
  /// Keys, in this run. On any loop.
  std::uint64_t removed() const { return removed_.load(); }

 private:
  Task<void> run();
  Task<Status> sweep(std::shared_ptr<const cluster::View> view);

  Parts parts_;
  std::unique_ptr<Timer> timer_;
  std::atomic<std::uint64_t> removed_ = 0;
  bool closing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

/// All keys of buckets that were dropped up to this generation are gone.
Result<std::uint64_t> swept_up_to(engine::Db& db);

/// Keys of generations that the view has left behind, from `start` on; `end` is where to go on, or
/// empty.
Result<FoundKeys> left_keys(engine::Db& db, const cluster::View& view, const std::string& start,
                            const ScanLimits& limits);

}  // namespace ouro::kv
