// The steps around a write to a bucket whose former generation may still have keys. See
// kv/maintenance/former_keys.hpp.
#pragma once

#include "base/result.hpp"
#include "kv/request.hpp"
#include "runtime/task.hpp"

#include <span>
#include <string>

namespace ouro::kv {

/// A client's write to a bucket for which WriteGuard::is_draining() holds.
struct GuardedWrite {
  KeyName name;
  bool removes = false;
  bool replaces = false;  ///< It supersedes values that its client has not read.
  bool local = false;     ///< It should not wait for other regions.
  /// Set by the caller if the write leaves no lasting value, and by prepare() if values could not
  /// be moved. complete() clears it once the tombstone is stored.
  bool needs_tombstone = false;
  std::string idempotency_key{};
  /// Set by prepare() if another node may be moving a value that it replaces. A tombstone does
  /// not stop that move.
  bool may_race_move = false;

  /// After complete(): whether a value that the write replaces can still appear.
  [[nodiscard]] bool may_return() const { return needs_tombstone || (removes && may_race_move); }
};

/// For use on one data loop.
class WriteGuard {
 public:
  virtual ~WriteGuard() = default;

  /// Whether writes to the bucket need prepare() before them, and complete() if they succeed.
  [[nodiscard]] virtual bool is_draining(const cluster::View& view,
                                         const std::string& bucket) const = 0;
  /// Moves the keys whose owners all respond. After an error the writes must not be executed.
  virtual Task<Status> prepare(std::span<GuardedWrite> writes, Instant deadline) = 0;
  /// Writes the tombstones. After an error the writes must be reported as indeterminate.
  virtual Task<Status> complete(std::span<GuardedWrite> writes, Instant deadline) = 0;
};

}  // namespace ouro::kv
