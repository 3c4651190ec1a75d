// Failures as the shells of the store meet them.
#pragma once

#include "base/result.hpp"
#include "cluster/state/quorum.hpp"
#include "kv/request.hpp"

#include <cstddef>
#include <optional>
#include <string>

namespace ouro::kv {

/// `what` was wrong with the request itself.
Failure invalid_request(std::string what);

/// The bucket is strong, or is being made so, and the request came to the wrong path.
Failure strong_bucket(const std::string& bucket);

/// A restore is replacing the keys of the request.
Failure being_restored(const std::string& bucket, const cluster::RestoreLock& lock);
/// That failure if the key is locked.
inline std::optional<Failure> check_restore(const cluster::View& view, const KeyName& name) {
  if (!view.has_restore_locks()) return std::nullopt;
  const auto* const lock = cluster::lock_of_key(view.restore_locks(name.bucket), name.key);
  if (lock == nullptr) return std::nullopt;
  return being_restored(name.bucket, *lock);
}

/// Failure quorum_not_met if the read must wait for a cluster::absent_replica() of the arc, or of
/// any arc if none is given.
std::optional<Failure> check_handed_over(const cluster::View& view, const std::string& bucket,
                                         std::optional<ring::Arc> arc,
                                         const cluster::QuorumRequest& read);

/// The cursor is of another founding (cluster::FoundingMark).
Failure foreign_cursor();

/// `acknowledged` of `needed` replicas have a write (or answered a read) and no more will.
Failure quorum_not_met(std::size_t acknowledged, std::size_t needed, bool indeterminate);

/// The deadline passed with `acknowledged` of `needed`.
Failure too_late(std::size_t acknowledged, std::size_t needed, bool indeterminate);

/// The node that coordinates a write said nothing of it any more; `late`: until the deadline.
Failure no_word(bool late);

/// What an error of the local store means for a client's write. Of error io the outcome is not
/// known; after all others nothing happened.
Failure local_failure(const Error& error);

}  // namespace ouro::kv
