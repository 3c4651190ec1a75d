#include "api/usage/node_usage.hpp"

#include <utility>

namespace ouro::api {

void NodeUsage::add_window(Instant now, const ByAccount<UsageCounts>& counts) {
  const std::lock_guard lock(mutex_);
  tables_.buckets.add(now, counts.buckets);
  tables_.users.add(now, counts.users);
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
