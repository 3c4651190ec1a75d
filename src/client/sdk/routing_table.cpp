#include "client/sdk/routing_table.hpp"

#include "base/check.hpp"
#include "base/hash.hpp"

#include <bit>
#include <chrono>
#include <utility>

namespace ouro::sdk {
namespace {

constexpr Milliseconds table_lifetime = std::chrono::seconds(60);
constexpr Milliseconds table_fetch_interval = std::chrono::seconds(5);

}  // namespace

const std::vector<std::size_t>& RoutingTable::replicas_of(std::string_view key) const {
  check(std::has_single_bit(ranges.size()));
  if (key.empty() || ranges.size() == 1) return ranges.front();
  if (!placement.empty()) key = key.substr(0, key.find(placement));
  return ranges[hash64(key, seed) >> (64 - std::countr_zero(ranges.size()))];
}

std::shared_ptr<const RoutingTable> RoutingTables::find(const std::string& bucket) const {
  const std::lock_guard guard(mutex_);
  const auto found = buckets_.find(bucket);
  return found == buckets_.end() ? nullptr : found->second.table;
}

bool RoutingTables::claim_fetch(const std::string& bucket, std::uint64_t epoch, TimePoint now) {
  const std::lock_guard guard(mutex_);
  if (const auto found = buckets_.find(bucket); found != buckets_.end()) {
    const Cached& cached = found->second;
    const bool is_current = cached.table && cached.table->epoch >= epoch;
    if (now < cached.claimed + (is_current ? table_lifetime : table_fetch_interval)) return false;
  } else if (!allowed_ || buckets_.size() >= buckets_max || ranges_ >= ranges_max) {
    return false;
  }
  buckets_[bucket].claimed = now;
  return true;
}

void RoutingTables::store(const std::string& bucket, RoutingTable table) {
  const std::lock_guard guard(mutex_);
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end()) return;
  found->second.table = std::make_shared<const RoutingTable>(std::move(table));
  count_ranges();
}

void RoutingTables::expire(bool allowed, TimePoint now) {
  const std::lock_guard guard(mutex_);
  allowed_ = allowed;
  std::erase_if(buckets_, [&](const auto& entry) {
    return !allowed || now >= entry.second.claimed + 2 * table_lifetime;
  });
  count_ranges();
}

void RoutingTables::count_ranges() {
  ranges_ = 0;
  for (const auto& [bucket, cached] : buckets_)
    if (cached.table) ranges_ += cached.table->ranges.size();
}

}  // namespace ouro::sdk
