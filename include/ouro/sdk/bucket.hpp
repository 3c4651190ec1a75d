// The operations on the keys of one bucket.
#pragma once

#include <ouro/sdk/operation.hpp>
#include <ouro/sdk/outcome.hpp>
#include <ouro/sdk/scan.hpp>
#include <ouro/sdk/value.hpp>
#include <ouro/sdk/watch.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::sdk {

class LeaseKeeper;
class Transport;

/// A cheap handle from Client::bucket() or Lock::fenced(). Safe to use from any thread.
///
/// Every call retries on other nodes until ClientOptions::timeout. Each write carries an
/// idempotency key, so its retries apply it at most once.
class Bucket {
 public:
  const std::string& name() const { return name_; }

  /// This handle with another timeout, as in `users.with_timeout(200ms).get("ann")`. Scans,
  /// watches, leases and locks inherit it. It is clamped to between 1 ms and one day.
  [[nodiscard]] Bucket with_timeout(std::chrono::milliseconds timeout) const;

  /// A key that does not exist gives an Entry without values.
  [[nodiscard]] Outcome<Entry> get(std::string_view key, const ReadOptions& options = {}) const;
  [[nodiscard]] Outcome<Written> put(std::string_view key, std::string value,
                                     const WriteOptions& options = {}) const;
  /// Also succeeds if the key does not exist.
  [[nodiscard]] Outcome<void> remove(std::string_view key, const WriteOptions& options = {}) const;
  /// Strong buckets: adds to a decimal number atomically and returns the sum. A TTL applies to a
  /// new key.
  [[nodiscard]] Outcome<std::int64_t> add(std::string_view key, std::int64_t amount,
                                          const WriteOptions& options = {}) const;

  /// Read-modify-write. Returns the state that it wrote or kept.
  ///
  /// In a strong bucket this is a compare-and-set, and `function` runs again after each conflict.
  /// Elsewhere `function` gets all siblings, and its result replaces exactly those. The newest
  /// value's content type and metadata are kept unless `options` has others, and the expiry is kept
  /// with `keep_ttl`. `options` must have no context, condition or idempotency key.
  [[nodiscard]] Outcome<Entry> update(std::string_view key,
                                      const std::function<Change(const Entry&)>& function,
                                      const WriteOptions& options = {}) const;

  /// Runs any number of gets, puts and removes, with one outcome for each. Not atomic; operations
  /// on one key run in order. The timeout applies to each request of up to 1000 operations.
  [[nodiscard]] std::vector<Outcome<OperationResult>> batch(
      const std::vector<Operation>& operations) const;

  /// Strong buckets. A false compare is a result, not a failure.
  [[nodiscard]] Outcome<TransactionResult> transact(const Transaction& transaction) const;

  Scan scan(const ScanOptions& options = {}) const;

  /// Needs the bucket property `watch`. Changes made after this call returns are delivered.
  [[nodiscard]] Outcome<Watch> watch(const WatchOptions& options = {}) const;

 private:
  friend class Client;
  friend class Lease;
  friend class Lock;

  /// The lock that guards this handle's writes.
  struct Fence {
    std::string lock{};
    std::string token{};
    std::shared_ptr<LeaseKeeper> lease{};  ///< Null: writes are not fenced.
  };

  Bucket(std::shared_ptr<Transport> transport, std::string name)
      : transport_(std::move(transport)), name_(std::move(name)) {}

  std::string fence_header() const;
  /// Marks the lock as lost if the failure shows that it is.
  Failure noted(Failure failure) const;

  std::shared_ptr<Transport> transport_;
  std::string name_;
  Fence fence_{};
};

}  // namespace ouro::sdk
