// Stops the writes of a followed bucket until the follower has saved them, because a bucket's
// history is destroyed with its keys.
#pragma once

#include "api/http/route.hpp"
#include "cluster/state/commands.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ouro::api {

/// Problem busy if the nodes that do not answer now could serve a quorum of the eventual bucket of
/// `call` among themselves. They would go on serving the keys that a drop or truncation removes,
/// and their later writes would be discarded with those.
Task<std::optional<Problem>> problem_with_silent_quorum(const Call& call);

struct Removal {
  cluster::CommandBody command;  ///< Drops or truncates the bucket.
  std::function<Task<Status>()> carry_out;
  /// The way out of a full disk or a lost majority, where the follower cannot confirm anything.
  bool discards_unsaved = false;
};

/// Carries out `removal` once the follower has saved the bucket of `call`. After four seconds that
/// fails with error busy or, if unsaved writes may be discarded, adds to `warnings`.
Task<Status> remove_when_saved(const Call& call, Removal removal,
                               std::vector<std::string>& warnings);

}  // namespace ouro::api
