// The background work of access control on one node.
#pragma once

#include "cluster/administration.hpp"
#include "engine/db.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"
#include "security/access_control.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace ouro::security {

/// Confirms with the metadata leader that the grants are current, enrolls the admin token, deletes
/// expired tokens, and stores the newest revision that the node has applied. The stored revision
/// keeps a revocation final: after a crash, the log on disk may not show that it was committed.
/// It also stores the time of a recent confirmation, so that a restart does not renew its trust.
///
/// For use on its loop only. Borrows its parts; close() it before destroying it.
class AccessKeeper {
 public:
  struct Parts {
    AccessControl& control;
    cluster::Administration& administration;
    Loop& loop;  ///< With the cluster's clock.
    NodeId self{};
    engine::Db& meta;
    engine::TableId table{};
    /// ReplicatedMetadata::catch_up(), callable on `loop`.
    std::function<Task<Status>(Instant deadline)> catch_up;
    std::function<void(const std::string&)> warn;
    std::function<void(const std::string& what)> enrolled;  ///< This node enrolled a token.
    /// The only time by which anything may be deleted (kv::TimeSpan::steady); 0: there is none.
    std::function<WallTime()> steady_time;
  };
  explicit AccessKeeper(Parts parts);

  /// Reads the stored revision and starts the background work.
  Status start();
  /// Waits, for a few seconds at most, until confirmation and enrollment were attempted.
  Task<void> settle();
  /// Applies new settings, in an order that refuses no valid credentials meanwhile.
  Task<void> configure(AccessSettings settings);
  Task<void> close();

  /// Waits until `revision` is applied and stored, or until `deadline`. Returns what is stored.
  Task<Epoch> reach(Epoch revision, Instant deadline);

 private:
  Task<WorkerStep> keep_current();
  Task<WorkerStep> keep_stored();
  Task<void> confirm();
  Task<void> enroll();
  Task<Status> delete_expired();
  Task<Status> store(std::string_view key, std::uint64_t number);
  bool may_trust_disk(const raft::GroupStatus& group) const;
  Duration tick() const;
  Duration confirmation_interval() const;
  void warn_once(const std::string& text);

  Parts parts_;
  Clock& clock_;
  std::shared_ptr<Worker> refresher_;  // shared with wake-ups that other loops have posted
  FunctionWorker storer_;
  Status confirmation_, expiry_;  // of the last attempts
  Epoch stored_ = 0;
  Instant stored_confirmation_ = Instant::min();
  Instant next_confirmation_{};
  Instant next_enrollment_{};
  Instant next_expiry_{};
  std::string warned_;
  std::string maybe_enrolled_;  // the id of a token whose enrollment had an unknown outcome
  bool confirmed_ = false;      // at least once in this run
  bool settled_ = false;
  bool requested_ = false;  // a confirmation, during the last step
};

}  // namespace ouro::security
