// Who this data directory belongs to, and how often it was started.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "engine/db.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cluster {

/// Kept in the `system` table of the metadata database from the first start on.
struct Identity {
  std::uint64_t cluster = 0;
  std::uint64_t hash_seed = 0;
  NodeId node{};
  /// Names the data directory: drawn when it is first used, never 0. The data database bears it
  /// too, so that a directory that lost one of the two is not taken for whole.
  std::uint64_t instance = 0;
  Boot boot = 0;               ///< 0 before the first start; another for every run.
  std::uint64_t founding = 0;  ///< State::founding_id, as far as this node knows it.
  /// The latest boots of this directory, ascending, this run's included; see is_superseded().
  /// Set by begin_run(), and empty at feature level 1.
  std::vector<Boot> earlier_boots = {};
  /// The guard_format() that the row was read with. A rewrite never lowers it.
  std::uint8_t guard = 0;
};

/// What the directory says, or nothing on its first start.
Result<std::optional<Identity>> read_identity(engine::Db& meta, engine::TableId system);

/// Makes an identity durable in a directory that has none. Error exists if it has one.
Status write_identity(engine::Db& meta, engine::TableId system, const Identity& identity);

/// Before a node asks to be let in: the boot number of the run that asks, which no other run has.
/// Whoever ends before it has heard the answer may be a member all the same, registered under it.
Result<Boot> begin_joining(engine::Db& meta, engine::TableId system);

/// Begins a run: takes the next boot number and makes it durable before it returns, so that no dot
/// of an earlier run is ever minted again. Errors: not_found if the directory has no identity;
/// denied if it belongs to another cluster than `cluster` or another node than `node` (where these
/// are not 0), or if an earlier run was refused for good. With `wall_us`, which needs feature
/// level 2, the number follows the clock (boot_numbers.hpp).
Result<Identity> begin_run(engine::Db& meta, engine::TableId system, std::uint64_t cluster,
                           NodeId node, std::optional<std::uint64_t> wall_us = {});

/// What to commit when the cluster refuses a run for good, for the directory is a copy or an old
/// state: its next runs would have greater boot numbers, and be let in some day.
engine::Batch refusal(engine::TableId system, std::string why);

/// Undoes refusal(), for the forced recovery of a cluster from backups.
Status forget_refusal(engine::Db& meta, engine::TableId system);

/// What to commit when a node learns the founding id that its cluster got after it was founded.
engine::Batch founding_update(engine::TableId system, const Identity& identity);

/// Leaves out the next `count` boot numbers: some run may have had them of which this directory
/// knows nothing any more.
Status skip_runs(engine::Db& meta, engine::TableId system, Boot count);

/// What names the data directory: the mark that its data database bears, or `fresh` (random, not
/// 0), durably written there, if it bears none. Before write_identity(): so whoever has an identity
/// has had the mark.
Result<std::uint64_t> claim(engine::Db& data, engine::TableId table, std::uint64_t fresh);

/// Durably makes `instance` (not 0) the mark of the data database, whatever it bore before.
Status write_claim(engine::Db& data, engine::TableId table, std::uint64_t instance);

/// Error denied if the data database bears another mark than the identity names, or none: it lost
/// its data, or parts of two directories were mixed up.
Status check_claim(engine::Db& data, engine::TableId table, const Identity& identity);

/// Whom a node that joined may talk to until the metadata log tells it: host and peer port of each.
struct Contact {
  NodeId node{};
  std::string host;
  std::uint16_t port = 0;
};
Status write_contacts(engine::Db& meta, engine::TableId system,
                      const std::vector<Contact>& contacts);
Result<std::vector<Contact>> read_contacts(engine::Db& meta, engine::TableId system);

}  // namespace ouro::cluster
