#include "api/admin/shard_sizes.hpp"

#include "api/http/routes.hpp"
#include "runtime/coroutine.hpp"
#include "strong/admin.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {

Task<ShardSizes> measure_shards(const Services& with, std::set<std::string> buckets) {
  const Instant deadline = with.clock.now() + std::chrono::seconds(1);
  ShardSizes sizes;
  for (const std::string& bucket : buckets) {
    if (with.clock.now() >= deadline) break;
    strong::AdminRequest request{bucket, {}, deadline};
    const auto shards = co_await with.strong_admin.status(std::move(request));
    if (!shards) continue;
    for (const strong::ShardStatus& shard : *shards)
      if (shard.bytes) sizes[{bucket, shard.shard}] = *shard.bytes;
  }
  co_return sizes;
}

}  // namespace ouro::api
