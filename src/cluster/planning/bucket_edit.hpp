// Decides how a bucket is configured, dropped or replaced. Pure.
//
// An edit takes several steps, and each depends on what the earlier ones found. The bucket routes
// execute the steps; BucketTrial simulates them for dry runs and for the check before a restore.
#pragma once

#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cluster {

struct BucketEdit {
  enum class Kind : std::uint8_t { configure, drop, replace };

  Kind kind = Kind::configure;
  std::string name{};
  BucketProperties properties{};  ///< Not of a drop.
  std::uint64_t restore = 0;      ///< Of a replacement: the restore that has locked the bucket.
  std::uint64_t basis = 0;        ///< Of a configuration: bucket_basis() when it was derived.
};

/// The result of searching the reachable nodes for any key or hint of a bucket.
struct KeySearch {
  bool found = false;
  std::vector<std::string> silent{};  ///< unreachable_holders(), at any time of the search.
  std::optional<Error> failure{};     ///< Set if a reachable node could not be searched.
};

/// What the steps so far have established.
struct EditProgress {
  std::optional<KeySearch> search{};
  /// Of the HoldBucket that suspends writes. The executor releases it unless the edit changes the
  /// bucket.
  Epoch hold = 0;
  bool truncated = false;

  /// Records that the command of a `prepare` step was applied at `epoch`.
  void note_prepared(const CommandBody& command, Epoch epoch);
};

struct BucketStep {
  enum class Kind : std::uint8_t {
    search,   ///< Set EditProgress::search.
    prepare,  ///< Commit the command, and call EditProgress::note_prepared().
    // Each of the following ends the edit.
    commit,         ///< Commit the command.
    seal,           ///< Commit the command, and wait until the bucket's shards are sealed.
    create_strong,  ///< Run the creation that the command begins (strong::Admin::create()).
  };

  Kind kind = Kind::search;
  CommandBody command{};
};

/// Errors: busy if the edit depends on keys that cannot be ruled out; not_found for a drop of
/// nothing; those of check_properties() and check_restore_lock().
Result<BucketStep> next_bucket_step(const State& state, const BucketEdit& edit,
                                    const EditProgress& progress);

/// What a search shows. Error busy if it failed, or if `unseen` or more nodes were silent, which
/// may have keys among themselves.
Result<BucketContent> content_of(const State& state, const std::string& bucket,
                                 const KeySearch& search, std::size_t unseen);

}  // namespace ouro::cluster
