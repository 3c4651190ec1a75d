// Moves keys out of the generation that a bucket had before it was configured.
//
// A bucket that appears empty is configured at once, in a new generation, although an unreachable
// node may have keys. Its former generation stays replicated with the defaults. Each key in it is
// written to the new generation and then removed: after a sync barrier, or before a client writes
// that key. Until no member has a key left in the arc, a delete also leaves a tombstone, and values
// that are older than their tombstone are discarded. A typed bucket takes no such key, so there the
// key is retained and reported. See docs/decisions/0018-former-bucket-generations.md.
#pragma once

#include "kv/coordinator.hpp"
#include "kv/maintenance/former_replicas.hpp"
#include "kv/model/write_guard.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace ouro::kv {

/// For use on one data loop. Borrows its parts.
class FormerKeys final : public WriteGuard {
 public:
  struct Parts {
    HintCollaborators with;
    Coordinator& coordinator;
    engine::Db& db;
    Lane& lane;  ///< Blocking reads.
    FormerProgress& progress;
    /// Told of a key that its bucket does not take as it is now, and why. It is kept.
    std::function<void(const KeyName&, const Failure&)> refused;
    /// Writes a key of a strong bucket unless it exists, and returns whether it did.
    std::function<Task<Outcome<bool>>(Put)> create_strong;
  };
  explicit FormerKeys(Parts parts)
      : parts_(std::move(parts)),
        replicas_({parts_.with, parts_.db, parts_.lane, parts_.progress}) {}

  FormerReplicas& replicas() { return replicas_; }

  [[nodiscard]] bool is_draining(const cluster::View& view,
                                 const std::string& bucket) const override;
  Task<Status> prepare(std::span<GuardedWrite> writes, Instant deadline) override;
  Task<Status> complete(std::span<GuardedWrite> writes, Instant deadline) override;
  struct Listed {
    std::set<std::string> keys;
    bool complete = true;  ///< No further key can appear in the range.
    bool overflows = false;
  };
  /// The keys in [start, end) that reachable members have yet to move. Error busy if there are
  /// more than FormerList::keys_max.
  Task<Result<Listed>> keys_in(std::string bucket, engine::Range range, Instant deadline);

  // The rest is for the first loop.

  /// Has some bucket a former generation?
  static bool may_exist(const cluster::View& view);

  /// Moves those in `arcs` of which this node is the first owner in `view`, at the governor's pace.
  /// Since that view it must have got all that their holders had. Error: not all could be moved
  /// now; to call it again is safe.
  Task<Status> move_all(std::shared_ptr<const cluster::View> view, cluster::ArcBitmap arcs);
  /// Asks the holders which arcs are drained. No arc may be moving. Error unreachable names a
  /// holder that a bucket waits for.
  Task<Status> find_drained(std::shared_ptr<const cluster::View> view);
  /// A bucket that rejected a key in the last move_all(); empty if none did.
  const std::string& retaining() const { return retaining_; }
  /// What is under way ends soon.
  void close() { closing_ = true; }

 private:
  using WriteStep = Task<Status> (FormerKeys::*)(GuardedWrite&, Instant);
  /// Why values remain in the former generation.
  struct Remainder {
    std::string postponed{};  ///< What the move waits for; empty if nothing.
    std::optional<Failure> rejection{};
  };

  [[nodiscard]] bool is_drained(const cluster::BucketProperties& bucket) const;
  [[nodiscard]] bool is_drained(const FormerKey& key) const;
  /// Removes the arcs that are drained from `left`.
  Task<Status> survey(const cluster::View& view, const std::string& bucket,
                      const std::map<NodeId, cluster::ArcBitmap>& holders,
                      cluster::ArcBitmap& left);
  Task<Status> for_each(std::span<GuardedWrite> writes, WriteStep action, Instant deadline);
  Task<Status> prepare_one(GuardedWrite& write, Instant deadline);
  Task<Status> complete_one(GuardedWrite& write, Instant deadline);
  Task<Status> move_bucket(std::shared_ptr<const cluster::View> view,
                           const cluster::ArcBitmap& arcs, std::string bucket);
  Task<Status> move_own_key(const FormerKey& key);
  Task<Result<Remainder>> move_key(const FormerKey& key, Instant deadline);
  Task<Result<WallTime>> last_written(const FormerKey& key, Instant deadline);
  Task<Outcome<void>> write_anew(const FormerKey& key, const Sibling& value, Instant deadline);

  Parts parts_;
  FormerReplicas replicas_;
  std::string retaining_;
  std::string rejecting_;  // in the move_all() that is under way
  bool closing_ = false;
};

}  // namespace ouro::kv
