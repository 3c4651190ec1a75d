// The row in `meta` that says whether a node's shard replicas can be trusted.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "strong/host/shard_format.hpp"

#include <cstdint>

namespace ouro::node {

/// Why the replicas must forget their promises before any of them runs. Ordered by gravity.
enum class DiskDoubt : std::uint8_t {
  none,
  rolled_back,  ///< Also: the metadata was repaired.
  restored,     ///< From a backup: the abandoned history may have issued further eras.
};

struct DiskTrust {
  strong::DiskIdentity identity{};
  cluster::Era founded_up_to = 0;  ///< See strong::ShardDisk.
  DiskDoubt doubt = DiskDoubt::none;
  std::uint64_t repairs = 0;  ///< kv::hash_of_lost() of `strong`, as far as `identity` covers it.
};

/// The defaults if there is no row. Errors: corruption, unsupported, the engine's.
Result<DiskTrust> read_disk_trust(engine::Db& meta);
/// Both block until it is durable.
Status write_disk_trust(engine::Db& meta, const DiskTrust& trust);
Status record_disk_doubt(engine::Db& meta, DiskDoubt doubt);

}  // namespace ouro::node
