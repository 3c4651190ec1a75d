// Takes a backup.
#pragma once

#include "backup/cluster.hpp"
#include "backup/format/chunker.hpp"
#include "backup/repository.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::backup {

struct CreateOptions {
  unsigned workers = 4;
  bool allow_unencrypted = false;  ///< Even if the cluster encrypts at rest.
  /// Keep the token ranges that an interrupted run finished. The backup then dates from that run.
  bool resume = false;
  ChunkSizes chunks{};
  std::size_t small_bucket_keys = 1000;  ///< A bucket with more keys has several segments.
  /// Succeed without the regions that have no read quorum, and without the buckets that need an
  /// unreachable region. Summary::missed_regions names those regions.
  bool local = false;
  /// Bounds the unfinished chunks of each worker, and the records of small buckets.
  std::size_t buffer_bytes = std::size_t{128} << 20;
  std::string destination{};  ///< As the cluster records it.
  /// For a follower's base: RecordedBackups::follower_destination before it replaced that report.
  std::string followed_before{};
  /// For a follower's base: the buckets that need it, in order. It covers only those if the cluster
  /// already has a base under the same key.
  std::vector<std::string> base_of{};
  /// Buckets to leave out. A follower's base takes none: it leaves out those that it cannot read.
  std::vector<std::string> excluded{};
};

struct CreateReport {
  Summary summary{};
  std::uint64_t chunks_written = 0;
  std::uint64_t chunks_reused = 0;
  std::uint64_t bytes_written = 0;
  bool resumed = false;
  bool lacks_buckets = false;  ///< It could not read some of CreateOptions::base_of.
};

/// Error invalid_argument if data that is encrypted at rest would be stored in plain unasked.
Status check_encryption(Cluster& cluster, Repository& repository, const CreateOptions& options);

/// Stores changes against the cluster's newest backup.
/// Writes the manifest last. After a failure there is no new backup, and earlier ones are intact.
Result<CreateReport> create_backup(Cluster& cluster, Repository& repository,
                                   const CreateOptions& options);

}  // namespace ouro::backup
