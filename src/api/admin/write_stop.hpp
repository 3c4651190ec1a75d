// Stops the writes of a followed bucket until the follower has saved them, because a bucket's
// history is destroyed with its keys.
#pragma once

#include "api/http/route.hpp"
#include "cluster/state/commands.hpp"

#include <optional>
#include <string>
#include <vector>

namespace ouro::api {

struct WriteStop {
  Epoch hold = 0;        ///< Of the HoldBucket that suspends the writes; 0 if there is none.
  bool unsaved = false;  ///< The log may lack acknowledged writes.
};

/// Problem busy if the nodes that do not answer now could serve a quorum of the eventual bucket of
/// `call` among themselves. They would go on serving the keys that a drop or truncation removes,
/// and their later writes would be discarded with those.
Task<std::optional<Problem>> problem_with_silent_quorum(const Call& call);

/// Precedes `removal`, which drops or truncates the bucket of `call`. That is also the way out of a
/// full disk or a lost majority, so this never fails, and takes at most four seconds.
Task<WriteStop> stop_writes(const Call& call, cluster::CommandBody removal);

/// Follows the removal, whatever its result. Adds to `warnings` if writes may be unsaved.
Task<void> resume_writes(const Call& call, WriteStop stop, std::vector<std::string>& warnings);

}  // namespace ouro::api
