// The table of features: which messages and disk formats a cluster may use at each feature level.
//
// A cluster's level only rises, and only once every member supports the new one. Code that sends or
// stores something that an older release would misread or ignore first checks supports(). A node
// may learn of a new level late, so a receiver accepts whatever its own build supports.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string_view>

namespace ouro {

/// The lowest and the highest level that this build supports.
inline constexpr std::uint32_t feature_level_min = 1;
inline constexpr std::uint32_t feature_level_max = 9;
/// The lowest level at which a node serves: that of the previous release. Below it, a node runs
/// only its metadata, until all members have registered and the level has risen.
inline constexpr std::uint32_t feature_level_base = 8;

/// The values of a level begin at 100 times its number.
/// Only levels are stored and sent, never these values. A released level gains no features. Of the
/// levels up to feature_level_base, only those features remain that the replay of metadata needs.
enum class Feature : std::uint16_t {
  // Level 1: release 0.1.0.

  /// Everything that release 0.1.0 sends and stores.
  initial = 100,

  // Level 2: release 0.2.0.

  // Level 3: release 0.3.0.

  /// Buckets have types, and boots get counter slots.
  bucket_types = 300,
  /// The identity row has a format that release 0.2.0 rejects.
  identity_v4,
  /// A seal can fence all arcs, so that dots lost in a rebuild can be closed.
  lost_dot_closing,
  /// Members belong to regions, and buckets are placed by region.
  regions,
  /// Version 2 of the rows and requests of strong buckets.
  strong_v2,

  // Level 4: release 0.4.0.

  /// The bucket defaults have regions.
  default_regions = 400,
  /// Contexts and cursors name the founding of their cluster.
  founded_tokens,
  /// The identity row has a format that release 0.3.0 rejects.
  identity_v5,

  // Level 5: release 0.5.0.

  /// The identity row has a format that release 0.4.0 rejects.
  identity_v6 = 500,
  /// The metadata and the responses to probes list the recent declarations of lost nodes.
  loss_records,
  /// The metadata records how the recent topology changes ended.
  change_outcomes,
  /// A strong bucket that a loss leaves with an even number of replicas gets another.
  odd_shard_voters,
  /// Each arc has a bounded set of holders, and nodes sync arc by arc.
  arc_holders,
  /// The metadata leader can commit joins, and take out, replace and remove nodes by itself.
  autopilot,
  /// Strong buckets double their shards.
  shard_growth,
  /// Strong buckets have indexes, unique values and updates by query.
  strong_indexes,

  // Level 6: release 0.6.0.

  /// The identity row has a format that release 0.5.0 rejects.
  identity_v7 = 600,
  /// A node may have 2,048 shard replicas, and more after a topology change.
  soft_replica_limit,
  /// The replicas and the leaders of each strong bucket are balanced, and then their totals.
  bucket_balance,
  /// A change of a bucket or a user can require that nothing else has changed it.
  property_patches,
  /// The autopilot records sick and absent members, and moves buckets with `w=1` without them.
  absent_replicas,

  // Level 7: release 0.7.0.

  /// The identity row has a format that release 0.6.0 rejects.
  identity_v8 = 700,
  /// The writes of any bucket can be suspended, so that a follower saves them before a drop.
  write_stops,
  /// Backups record their origin and the lineage of buckets, and a follower takes partial bases.
  backup_lineage,

  // Level 8: release 0.8.0.

  /// The identity row has a format that release 0.7.0 rejects.
  identity_v9 = 800,
  /// The report of a trigger counts its stored dead letters.
  dead_letter_reports,

  // Level 9: release 0.9.0.

  /// The identity row has a format that release 0.8.0 rejects.
  identity_v10 = 900,
  /// Buckets are not sloppy unless they ask for it, and records have floors (version 8).
  strict_buckets,
  /// ChangeAccess has `keep_auth`, its basis covers roles, and the row `access_confirmed` exists.
  access_guards,
};

/// The lowest level at which `feature` may be used.
constexpr std::uint32_t level_of(Feature feature) {
  return static_cast<std::uint32_t>(feature) / 100;
}

/// Whether a cluster at `level` may use `feature`.
constexpr bool supports(std::uint32_t level, Feature feature) { return level >= level_of(feature); }

/// Error unsupported unless a cluster at `level` may use `feature`. It says how to raise the level.
/// `action` is the subject of its sentence, such as "a watch with values".
Status require(std::uint32_t level, Feature feature, std::string_view action = "this operation");

}  // namespace ouro
