// What the event loops of a node share about users and buckets.
#pragma once

#include "api/usage/usage_table.hpp"
#include "cluster/state/quotas.hpp"

#include <atomic>
#include <memory>
#include <mutex>

namespace ouro::api {

template <class Table>
struct ByAccount {
  Table buckets{};
  Table users{};
};

/// Thread-safe. The loops use it once in a window, and never for a request.
class NodeUsage {
 public:
  /// The cluster's buckets as they were last measured. Neither is null.
  struct Sizes {
    std::shared_ptr<const cluster::StoredSizes> with_quota =
        std::make_shared<cluster::StoredSizes>();
    std::shared_ptr<const cluster::StoredSizes> all = with_quota;
  };

  void add_window(Instant now, const ByAccount<UsageCounts>& counts);

  ByAccount<UsageRates> rates() const;
  ByAccount<UsageCounts> series() const;

  Sizes sizes() const;
  void set_sizes(Sizes sizes);

  std::atomic<bool> paces{true};  ///< False with the setting no_fair_pacing.
  /// Set when the metrics are read. Buckets without a quota are measured only on demand.
  std::atomic<bool> sizes_wanted{false};

 private:
  mutable std::mutex mutex_;
  ByAccount<UsageTable> tables_;
  Sizes sizes_;
};

}  // namespace ouro::api
