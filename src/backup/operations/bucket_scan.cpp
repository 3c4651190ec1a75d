#include "backup/operations/bucket_scan.hpp"

#include "backup/operations/parallel.hpp"
#include "backup/operations/segment_plan.hpp"

#include <mutex>
#include <vector>

namespace ouro::backup {
namespace {

struct PageStream {
  std::mutex mutex;
  PageRequest request;
  bool done = false;
};

}  // namespace

// A strong bucket has one cursor, so its workers take turns to read.
Status scan_bucket(Cluster& cluster, Environment& environment, const BucketScan& scan,
                   const std::function<Status(std::string_view)>& visit) {
  const BucketInfo& bucket = scan.bucket;
  std::vector<PageStream> streams(bucket.strong ? 1 : segments_per_bucket);
  for (std::size_t i = 0; i < streams.size(); ++i) {
    streams[i].request = {bucket.name, bucket.generation,
                          bucket.strong ? TokenRange() : segment_range(i)};
    streams[i].request.snapshot = false;
  }
  const auto read = [&](const PageRequest& request) -> Result<RecordPage> {
    Result<RecordPage> page = cluster.read(request);
    if (!page || page->missed.empty() || !scan.needs_all_holders) return page;
    return Error{ErrorCode::unreachable, "node " + page->missed.front() +
                                             " may hold writes of bucket " + bucket.name +
                                             ", and does not respond"};
  };
  const auto work = [&](std::size_t task, const std::atomic<bool>& cancelled) -> Status {
    PageStream& stream = streams[task % streams.size()];
    while (!cancelled && !environment.interrupted()) {
      std::unique_lock lock(stream.mutex);
      if (stream.done) return {};
      const Result<RecordPage> page =
          with_retries(environment, [&] { return read(stream.request); });
      stream.done = !page || page->cursor.empty();
      if (!page) return page.error();
      stream.request.cursor = page->cursor;
      lock.unlock();
      if (Status visited = visit(page->records); !visited) return visited;
    }
    return interruption();
  };
  return run_parallel(bucket.strong ? scan.workers : streams.size(), scan.workers, work);
}

}  // namespace ouro::backup
