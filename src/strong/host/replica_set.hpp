// Opens, reopens and deletes the replicas of one loop, as the metadata says.
#pragma once

#include "engine/maintenance.hpp"
#include "strong/host/replica.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::strong {

/// For use on the host's loop. It does one thing at a time, on the upkeep lane.
class ReplicaSet {
 public:
  using Replicas = std::map<ShardId, std::shared_ptr<Replica>>;

  /// `is_mine` selects the shards of this loop. `changed` is called when there may be more
  /// replicas than before.
  ReplicaSet(HostContext& host, std::function<bool(ShardId)> is_mine,
             std::function<void()> changed);

  /// Opens replicas from now on, with the host's storage.
  void attach();
  /// Stops all replicas until the next attach().
  void detach();
  /// Whether it has replicas, or should have.
  bool has_work() const { return attached_ && (!running_.empty() || !assigned_.empty()); }
  /// Follows the newest view.
  void refresh();
  /// Stops the replicas that have keys in the lost range, and has them marked as incomplete or
  /// reset. Returns true once that is durable; until then it must be called again.
  bool discard(const engine::Damage& damage);
  /// Has the running replicas repair the values of these keys of the table `rows`.
  void repair(const std::vector<std::string>& keys);
  /// Stops a replica, and has it reset without its rows.
  void evict(ShardId id);

  const Replicas& running() const { return running_; }
  /// Null if there is none.
  Replica* find(ShardId id) const;
  /// Appends the replicas that cannot be opened.
  void report_failures(Report& report) const;

 private:
  Task<void> run();
  Task<bool> reconcile();
  Task<bool> survey_disk();
  void mark_if_damaged(ShardId id);
  Task<void> settle(ShardId id);
  Task<Status> open(ShardId id);
  Task<Status> remove(ShardId id);
  void retire(ShardId id);

  HostContext& host_;
  std::function<bool(ShardId)> is_mine_;
  std::function<void()> on_change_;
  std::shared_ptr<const cluster::View> view_;
  std::map<ShardId, Assignment> assigned_;
  Replicas running_;
  Replicas retired_;          // stopped, perhaps with writes in progress
  std::set<ShardId> stored_;  // on disk, running or not
  std::set<ShardId> damaged_;
  std::set<ShardId> evicted_;
  std::optional<std::uint64_t> damaged_file_;  // for which `damaged_` was filled
  LostRange lost_;                             // in that file
  std::map<ShardId, std::string> failures_;
  std::uint64_t attachment_ = 0;  // counts attach() and detach()
  bool attached_ = false;
  bool survey_tried_ = false;
  bool surveyed_ = false;
  bool working_ = false;
  bool changed_ = false;
};

}  // namespace ouro::strong
