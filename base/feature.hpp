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
inline constexpr std::uint32_t feature_level_max = 8;

/// The values of a level begin at 100 times its number.
/// Only levels are stored and sent, never these values. A released level gains no features.
enum class Feature : std::uint16_t {
  // Level 1: release 0.1.0.

  /// Everything that release 0.1.0 sends and stores.
  initial = 100,

  // Level 2: release 0.2.0.

  /// Users, roles and tokens in the metadata.
  access_control = 200,
  /// One message fetches several keys from a replica.
  bundled_fetches,
  /// Version 2 of watch cursors.
  compact_cursors,
  /// The metadata records each node's public key.
  node_keys,
  /// A restore writes exact expiry times instead of TTLs.
  restored_expiry,
  /// A value records how far its timestamp was ahead of the wall clock.
  stamp_lead,
  /// Buckets whose writes are ordered by Raft shards.
  strong_buckets,
  /// Boot numbers follow the clock, and a registration lists the earlier ones.
  timed_boots,

  // Level 3: release 0.3.0.

  /// Backup manifests name the cluster's founding id and may hold patches.
  backup_manifest_v2 = 300,
  /// The metadata records the last backup.
  backup_status,
  /// An engine batch writes one row of the dot log for all its writes.
  batched_dot_log,
  /// Buckets have types, and boots get counter slots.
  bucket_types,
  /// The followers of a shard report full disks to its leader.
  full_disk_reports,
  /// Nodes keep copies of their neighbors' metrics history.
  history_copies,
  /// The identity row has a format that release 0.2.0 rejects.
  identity_v4,
  /// A write can keep the TTL of its key.
  keep_ttl,
  /// The metadata lists revoked certificate keys.
  key_revocation,
  /// A peer connection names the event loop that opened it.
  loop_positions,
  /// A seal can fence all arcs, so that dots lost in a rebuild can be closed.
  lost_dot_closing,
  /// A restore by prefix can change a bucket that holds keys.
  prefix_restore,
  /// One write restores all siblings of a key.
  record_writes,
  /// Members belong to regions, and buckets are placed by region.
  regions,
  /// Calls are forwarded around a broken link.
  relay,
  /// Version 2 of the rows and requests of strong buckets.
  strong_v2,
  /// Replicas report the siblings that a write without a context did not replace.
  vote_contexts,
  /// The events of a watch can carry values.
  watch_values,

  // Level 4: release 0.4.0.

  /// One range read of a backup covers several buckets.
  backup_scans = 400,
  /// One metadata change replaces a bucket with a new one.
  bucket_replacement,
  /// The bucket defaults have regions.
  default_regions,
  /// A patch can renew a whole document, and backups keep the expiry of each field.
  field_expiry,
  /// Contexts and cursors name the founding of their cluster.
  founded_tokens,
  /// The identity row has a format that release 0.3.0 rejects.
  identity_v5,
  /// Buckets have indexes on the fields of their values.
  indexes,
  /// Table files have partitioned indexes and filters.
  partitioned_tables,
  /// A transaction can read only whether a range holds a key.
  range_existence,
  /// Arc streams keep their dots out of the arc clock, are filtered and carry the dot log.
  range_streams,
  /// Nodes are replaced, buckets are created and the metadata is recovered without a region.
  region_autonomy,
  /// Nodes keep a copy of each JWT issuer's keys on disk.
  stored_jwt_keys,
  /// Strong buckets patch, add to and compare fields of JSON values, and scan in reverse.
  strong_documents,
  /// The record of a keyed write holds its client's session, and an entry holds a horizon.
  write_sessions,

  // Level 5: release 0.5.0.

  /// The identity row has a format that release 0.4.0 rejects.
  identity_v6 = 500,
  /// Strong buckets add and compare exact decimal numbers.
  decimals,
  /// Nodes report which watched buckets were written, and one read serves all idle watches.
  idle_watches,
  /// A role can grant the verb `route`.
  route_verb,
  /// The metadata and the responses to probes list the recent declarations of lost nodes.
  loss_records,
  /// A request to take the metadata over names the nodes that it declares lost.
  atomic_takeover,
  /// A write first moves its key out of a former generation, and a delete leaves a tombstone there.
  former_tombstones,
  /// The metadata records how the recent topology changes ended.
  change_outcomes,
  /// A strong bucket that a loss leaves with an even number of replicas gets another.
  odd_shard_voters,
  /// A topology change can end before the shards that need an unreachable region have moved.
  deferred_shard_moves,
  /// A range read of a backup can list the keys whose writes a quorum read may miss.
  pending_records,
  /// The session key of a batch gives each of its writes a session key.
  batch_sessions,
  /// New indexes have a row for each array element, link their rows, and can ignore letter case.
  index_v2,
  /// Replicas filter, project and aggregate for a query.
  query_pushdown,
  /// Nodes store the schedule and the position of their scrubs.
  stored_scrubs,
  /// Large values are stored in value files, and a strong read can ask for a part of one.
  value_files,
  /// Buckets have quotas, and users have rate limits in bytes.
  quotas,
  /// Documents record what their writes removed, and which write set each field.
  document_history,
  /// Replicas archive the idempotency records that a key evicts.
  request_archive,
  /// Each arc has a bounded set of holders, and nodes sync arc by arc.
  arc_holders,
  /// The metadata leader can commit joins, and take out, replace and remove nodes by itself.
  autopilot,
  /// A shard's replicas keep the log that a follower has missed, and send it instead of a snapshot.
  log_catch_up,
  /// Strong buckets double their shards.
  shard_growth,
  /// Strong buckets have indexes, unique values and updates by query.
  strong_indexes,
  /// Strong buckets hold tables for the DynamoDB API, and tokens can sign its requests.
  dynamodb,

  // Level 6: release 0.6.0.

  /// The identity row has a format that release 0.5.0 rejects.
  identity_v7 = 600,
  /// Nodes look up idempotency records in each other's archives, which keep the amounts of adds.
  archive_lookups,
  /// A strong bucket's receipt has a token, and a split moves it instead of copying it.
  receipt_tokens,
  /// A node may have 2,048 shard replicas, and more after a topology change.
  soft_replica_limit,
  /// The replicas and the leaders of each strong bucket are balanced, and then their totals.
  bucket_balance,
  /// Unique indexes reject values that they cannot check, and mark the stored keys that have them.
  unchecked_keys,
  /// Shards send the outline of a page before its values, and project the items of tables.
  page_outlines,
  /// Updates by query reserve their candidates.
  reservations,
  /// A change of a bucket or a user can require that nothing else has changed it.
  property_patches,
  /// Transactions and cuts ask the shards of a strong bucket in parallel.
  parallel_rounds,
  /// The shards of a strong bucket log the pin of a backup, and the rows that change under it.
  logged_pins,
  /// A shard replica with corrupt rows keeps its vote and its log, and repairs them from its peers.
  shard_repair,
  /// The autopilot records sick and absent members, and moves buckets with `w=1` without them.
  absent_replicas,
  /// Value files have LZ4 dictionaries.
  value_dictionaries,
  /// Shard leaders enforce restore locks.
  shard_restore_locks,
  /// Buckets retain their changes for a set time, with commit stamps and old values.
  history,
  /// Tables have streams, and settings for encryption and point-in-time recovery.
  table_streams,
  /// The metadata records conversions of buckets, and nodes list the requests that they remember.
  conversions,
  /// Nodes serve changes to a backup follower, record its report, and restore only missing keys.
  continuous_backup,

  // Level 7: release 0.7.0.

  /// The identity row has a format that release 0.6.0 rejects.
  identity_v8 = 700,
  /// The metadata records which members encrypt all their files.
  encryption_reports,
  /// The metadata records the lag of each trigger.
  trigger_reports,
  /// The writes of any bucket can be suspended, so that a follower saves them before a drop.
  write_stops,
  /// Backups record their origin and the lineage of buckets, and a follower takes partial bases.
  backup_lineage,
  /// The planner spaces each node's replicas evenly around the ring.
  even_spacing,

  // Level 8: release 0.8.0.

  /// The identity row has a format that release 0.7.0 rejects.
  identity_v9 = 800,
  /// Backups record losses of data, what they build on, and the buckets that they leave out.
  backup_continuity,
  /// A holder keeps one hint for each target and key.
  merged_hints,
  /// A page of a scan carries the survey of hints, and outlines only its large values.
  single_round_pages,
  /// A document without conflicts is stored and sent as its JSON text.
  document_text,
  /// The keys of a table's global index can have several attributes.
  composite_index_keys,
  /// The report of a trigger counts its stored dead letters.
  dead_letter_reports,
};

/// The lowest level at which `feature` may be used.
constexpr std::uint32_t level_of(Feature feature) {
  return static_cast<std::uint32_t>(feature) / 100;
}

/// Whether a cluster at `level` may use `feature`.
constexpr bool supports(std::uint32_t level, Feature feature) { return level >= level_of(feature); }

/// An `unsupported` error which states that `action` needs the level of `feature`, and how to raise
/// the level. `action` is the subject of the sentence, such as "a watch with values".
Error feature_error(Feature feature, std::string_view action);

/// Fails with feature_error() unless a cluster at `level` may use `feature`.
Status require(std::uint32_t level, Feature feature, std::string_view action = "this operation");

}  // namespace ouro
