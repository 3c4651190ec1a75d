// Keeps clients away from the keys that a restore replaces.
#pragma once

#include "backup/cluster.hpp"
#include "backup/environment.hpp"
#include "backup/operations/restore.hpp"
#include "backup/operations/restore_plan.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ouro::backup {

/// The locks of one run of a restore, and the bucket changes that it makes under them. For one
/// thread; borrows its arguments.
class RestoreGuard {
 public:
  RestoreGuard(Cluster& cluster, Repository& repository)
      : cluster_(cluster), repository_(repository), environment_(repository.environment()) {}

  /// Locks the selected keys of `buckets`, and takes over the locks of an interrupted run.
  /// Error busy if unreachable nodes could undo a restore by prefix.
  Status lock(std::span<const BucketBackup> buckets, const RestoreOptions& options);
  /// Waits briefly until the follower has saved the keys that `plan` replaces. Call it before and
  /// after lock(). Error exists.
  Status await_follower(const ClusterInfo& info, const RestorePlan& plan,
                        const RestoreOptions& options);
  /// Whether some keys are, or may be, locked by this run.
  bool is_locked() const { return id_ != 0; }
  /// For RecordBatch::lock.
  std::uint64_t id() const { return id_; }
  /// Whether lock() may have taken over keys that an interrupted run has left incomplete.
  bool took_over() const { return took_over_; }
  Status unlock();

  /// Makes a bucket empty and gives it its properties.
  Status prepare(const BucketSetup& bucket, const BucketState& target);
  /// Records that keys of the bucket may be gone.
  void note_emptied(const std::string& bucket) { emptied_.push_back(bucket); }

  /// The error of a restore by prefix whose keys differ from the backup at its end.
  Error explain_difference() const;
  /// Tells the user which state a failed run leaves.
  void warn_of_failure() const;

 private:
  template <class Attempt>
  Status retried(const Attempt& attempt);
  Status check_absent_writers(std::span<const BucketBackup> buckets, const RestoreOptions& options);
  Status confirm_lock(const BucketInfo& bucket);
  /// False also if the cluster cannot be asked.
  bool has_lost_locks() const;

  Cluster& cluster_;
  Repository& repository_;
  Environment& environment_;
  std::uint64_t id_ = 0;
  bool whole_ = false;  // the locks cover whole buckets
  bool took_over_ = false;
  std::vector<std::string> emptied_;
};

}  // namespace ouro::backup
