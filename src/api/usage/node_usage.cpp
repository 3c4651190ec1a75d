#include "api/usage/node_usage.hpp"

#include <utility>

namespace ouro::api {
namespace {

/// Of the heaviest, and of the lightest.
constexpr std::size_t reported_tenants_max = 16;

}  // namespace

kv::LoadReport NodeUsage::add_window(std::size_t loop, Instant now,
                                     const ByAccount<UsageCounts>& counts, kv::LoadReport load) {
  load.trim(reported_tenants_max);
  const bool idle = load.tenants.empty();
  const std::lock_guard lock(mutex_);
  tables_.buckets.add(now, counts.buckets);
  tables_.users.add(now, counts.users);
  loops_[loop] = std::move(load);
  if (idle || !paces) return {};
  kv::LoadReport sum = peers_;
  for (const auto& [index, each] : loops_) sum.add(each);
  return sum;
}

kv::LoadReport NodeUsage::own_load() const {
  const std::lock_guard lock(mutex_);
  kv::LoadReport sum;
  for (const auto& [index, each] : loops_) sum.add(each);
  sum.trim(reported_tenants_max);
  return sum;
}

void NodeUsage::set_peer_load(kv::LoadReport load) {
  load.trim(reported_tenants_max);
  const std::lock_guard lock(mutex_);
  peers_ = std::move(load);
}

ByAccount<UsageRates> NodeUsage::rates() const {
  const std::lock_guard lock(mutex_);
  return {tables_.buckets.rates(), tables_.users.rates()};
}

ByAccount<UsageCounts> NodeUsage::series() const {
  const std::lock_guard lock(mutex_);
  return {tables_.buckets.series(), tables_.users.series()};
}

NodeUsage::Sizes NodeUsage::sizes() const {
  const std::lock_guard lock(mutex_);
  return sizes_;
}

void NodeUsage::set_sizes(Sizes sizes) {
  const std::lock_guard lock(mutex_);
  sizes_ = std::move(sizes);
}

}  // namespace ouro::api
