// The coordinator's side of a backup's reads.
#pragma once

#include "base/lane.hpp"
#include "engine/db.hpp"
#include "kv/backup/backup_source.hpp"
#include "kv/replica/part.hpp"
#include "kv/scan/page_source.hpp"
#include "runtime/semaphore.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace ouro::kv {

struct BucketQuery;
struct BucketReply;

/// Keeps no state between requests. Borrows its parts; for use on their loop only.
class BackupPath final : public BackupSource {
 public:
  struct Parts {
    Collaborators with;
    PageSource& source;
    engine::Db& db;
    Lane& lane;
  };
  explicit BackupPath(Parts parts) : parts_(parts) {}

  Task<Outcome<RecordPage>> read(RangeRead request) override;
  Task<Outcome<BucketNames>> buckets(std::string cursor, cluster::Scope scope,
                                     Instant deadline) override;
  Task<Result<BucketNames>> archived_requests(NodeId node, std::string bucket, std::string cursor,
                                              Instant deadline) override;

  /// `node` may be this one.
  Task<Result<BucketReply>> buckets_of(NodeId node, BucketQuery query, Instant deadline);

 private:
  static constexpr std::size_t reads_at_once = 8;
  static constexpr std::size_t waiting_max = 256;

  Parts parts_;
  LoopSemaphore reads_{reads_at_once, waiting_max};
  Semaphore disk_queue_{lane_queue_max};
};

}  // namespace ouro::kv
