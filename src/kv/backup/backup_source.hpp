// What a backup reads from the cluster's ordinary buckets.
#pragma once

#include "kv/request.hpp"
#include "ring/token.hpp"
#include "runtime/backup_records.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace ouro::kv {

/// One page of a bucket's keys whose tokens lie in [first, last].
struct RangeRead {
  std::string bucket{};
  std::uint64_t generation = 0;  ///< The bucket's, when its backup began.
  ring::Token first = 0;
  ring::Token last = std::numeric_limits<ring::Token>::max();
  std::size_t limit = 10'000;  ///< The most keys, 1 to list_limit_max.
  std::string cursor{};        ///< Of the previous page of the same range.
  Instant deadline{};
  /// `each` needs a read quorum in every region of the bucket, and `local` in one of them. Both
  /// read all nodes that respond.
  cluster::Scope scope = cluster::Scope::each;
  /// If not empty, these buckets are read in one pass instead of `bucket`. Their names ascend. The
  /// page has RecordPage::buckets, which also reports those that were dropped or truncated.
  std::vector<BucketGeneration> buckets{};
  /// Return only the keys with a value that a read quorum can miss, as while hints are pending.
  bool pending = false;
  /// Unless 0, the records are empty, and their keys are the requests_to_fence() at this birth.
  /// There may be more than `limit` of them.
  std::uint64_t fence_birth = 0;
};

struct BucketNames {
  std::vector<std::string> names{};           ///< A name can recur on later pages.
  std::string cursor{};                       ///< Empty: this is the last page.
  std::vector<std::string> missed{};          ///< As RecordPage::missed.
  std::vector<std::string> missed_regions{};  ///< As RecordPage::missed_regions.
};

/// Serves one event loop, on that loop only.
///
/// Both reads ask every node that responds for its hints, and only then every replica that responds
/// for its data. A hint is deleted after a replica has it, so no acknowledged write can slip
/// between the two. A write that is missing from the result is on the missed nodes only.
class BackupSource {
 public:
  virtual ~BackupSource() = default;

  /// Keys in token order, as a GET would show them; of a set, each member under its stored key.
  /// A page may be empty and not be the last.
  /// Failures: quorum_not_met if an arc has no read quorum; cursor_too_old if the bucket was
  /// dropped or truncated; invalid_argument, overloaded, timeout, stale_epoch.
  virtual Task<Outcome<RecordPage>> read(RangeRead request) = 0;

  /// The buckets of which some node holds a key or a hint. Fails with quorum_not_met if a bucket
  /// with the default properties could be hidden on the missed nodes, unless the cluster has
  /// regions and `scope` is `local`.
  virtual Task<Outcome<BucketNames>> buckets(std::string cursor, cluster::Scope scope,
                                             Instant deadline) = 0;

  /// A page of the opaque keys that one node has archived for a bucket, each as its
  /// fenced_request_name(). The cursor is binary.
  virtual Task<Result<BucketNames>> archived_requests(NodeId node, std::string bucket,
                                                      std::string cursor, Instant deadline) = 0;
};

}  // namespace ouro::kv
