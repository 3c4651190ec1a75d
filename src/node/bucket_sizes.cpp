#include "node/bucket_sizes.hpp"

#include "api/monitoring/documents/bucket_size_json.hpp"
#include "kv/storage/bucket_size.hpp"
#include "node/strong/strong_loops.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace ouro::node {
namespace {

constexpr std::size_t bucket_sizes_cached_max = 1024;
constexpr std::size_t bucket_measurements_max = 2;
constexpr Duration counted_size_lifetime = std::chrono::seconds(10);
constexpr Duration sampled_size_lifetime = std::chrono::seconds(60);

kv::BucketSize led_shards_size(const strong::Report& report, const std::string& bucket,
                               unsigned shards) {
  kv::BucketSize size;
  for (const strong::ReplicaReport& replica : report.replicas) {
    if (replica.bucket != bucket || !replica.contents) continue;
    size.keys += static_cast<double>(replica.contents->keys);
    size.bytes += static_cast<double>(replica.contents->bytes);
    size.share += 1.0 / shards;
  }
  return size;
}

class BucketSizeCache {
 public:
  explicit BucketSizeCache(const BucketSizeSources& sources) : from_(sources) {}

  Task<std::string> document(std::string bucket) {
    const std::shared_ptr<const cluster::View> view = from_.metadata.view();
    const cluster::BucketProperties& properties = view->bucket(bucket);
    if (properties.shards > 0)
      co_return api::bucket_part_json(
          led_shards_size(from_.shards.report(), bucket, properties.shards));
    const Key key{bucket, properties.generation};
    auto cached = sizes_.find(key);
    const bool due = cached == sizes_.end() || cached->second.expires <= from_.clock.now();
    if (due && measuring_.size() < bucket_measurements_max && !measuring_.contains(key)) {
      co_await measure(key, view);
      cached = sizes_.find(key);
    }
    if (cached == sizes_.end()) co_return std::string("{}");
    co_return api::bucket_part_json(cached->second.size, cached->second.had_hints);
  }

 private:
  using Key = std::pair<std::string, std::uint64_t>;  // bucket and generation
  struct Entry {
    kv::BucketSize size;
    Instant expires;
    bool had_hints = false;
  };

  Task<void> measure(Key key, std::shared_ptr<const cluster::View> view) {
    auto work = [&db = from_.db, view, key, self = from_.self, now = from_.clock.wall()] {
      return kv::estimate_bucket_size(db, *view, {key.first, self, now});
    };
    const bool had_hints = from_.hints.any();
    measuring_.insert(key);
    auto measurement = on_lane<kv::BucketSize>(from_.lane, std::move(work));
    const Result<kv::BucketSize> size = co_await std::move(measurement);
    measuring_.erase(key);
    sizes_.erase(key);
    if (!size) co_return;  // the engine reports corruption by itself
    const auto expiry = [](const auto& entry) { return entry.second.expires; };
    if (sizes_.size() == bucket_sizes_cached_max)
      sizes_.erase(std::ranges::min_element(sizes_, {}, expiry));
    const bool counted = size->accuracy == kv::SizeAccuracy::counted;
    const Duration lifetime = counted ? counted_size_lifetime : sampled_size_lifetime;
    sizes_[key] = {*size, from_.clock.now() + lifetime, had_hints};
  }

  BucketSizeSources from_;
  std::map<Key, Entry> sizes_;
  std::set<Key> measuring_;
};

}  // namespace

void provide_bucket_sizes(api::NodeDocuments& documents, const BucketSizeSources& sources) {
  const auto cache = std::make_shared<BucketSizeCache>(sources);
  documents.provide(api::bucket_size_document, [cache](const api::DocumentRequest& request) {
    return cache->document(request.parameter("bucket"));
  });
}

}  // namespace ouro::node
