// The interface through which the HTTP API uses strong buckets.
#pragma once

#include "runtime/task.hpp"
#include "strong/index_requests.hpp"
#include "strong/inventory.hpp"
#include "strong/request.hpp"
#include "strong/stream_requests.hpp"
#include "strong/table_survey.hpp"

#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

namespace ouro::strong {

/// The bucket of a request and its deadline.
struct Target {
  std::string bucket{};
  Instant deadline{};
  bool restoring = false;  ///< Sent by a restore or a backup, to which restore locks do not apply.
  bool direct = false;     ///< Bypasses the WriteInterceptor.
  /// The ids of the tables whose items the request uses. Without any, it is a native request, which
  /// cannot write to a bucket of tables.
  std::vector<std::uint64_t> tables{};
};

/// Executes the valid transactions that write to certain buckets, in place of a Service.
class WriteInterceptor {
 public:
  virtual ~WriteInterceptor() = default;
  [[nodiscard]] virtual bool intercepts(const std::string& bucket) const = 0;
  virtual Task<Outcome<TxnResult>> execute(Target target, Txn txn) = 0;
};

struct Acquire {
  std::string name{};
  Revision lease = 0;
  /// In addition to the deadline. With 0, a newcomer to a held lock fails with lock_held.
  Duration wait{};
  Caller caller{};
  std::stop_token stop{};  ///< Ends the wait within two seconds, as if `wait` had passed.
};

/// The changes that one client follows. For one call at a time, on the loop of its service.
class Feed {
 public:
  virtual ~Feed() = default;

  /// The next changes as soon as there are any; none at the deadline. If that is within a second of
  /// resuming, the leaders are asked first, which can take two seconds more.
  /// A first copy without a cut may take three seconds for a page, whatever the deadline.
  ///
  /// Failures are final: cursor_too_old; not_strong if the bucket was dropped; quorum_not_met if no
  /// leader with a quorum has confirmed one of its shards for 8 s; overloaded if too many feeds are
  /// catching up. After the last two, cursor() resumes it.
  virtual Task<Outcome<std::vector<Change>>> next(Instant deadline) = 0;
  /// Ends the current wait in next(), or else the next one.
  virtual void wake() = 0;
  /// The marks that follow what next() has returned. `listed` and each `resolved` are reported
  /// once.
  virtual FeedMarks take_marks() = 0;
  /// Resumes after everything that next() has returned, on any node.
  virtual std::string cursor() const = 0;
};

/// Serves the clients of one data loop, on that loop only. It validates every request, sends it to
/// the leaders of the shards concerned, and retries where that is safe. Every task ends by its
/// deadline.
class Service {
 public:
  virtual ~Service() = default;

  virtual Task<Outcome<TxnResult>> execute(Target target, Txn txn) = 0;

  virtual Task<Outcome<Lease>> grant_lease(Target target, std::uint64_t ttl_seconds,
                                           Caller caller) = 0;
  virtual Task<Outcome<Lease>> renew_lease(Target target, Revision lease, Caller caller) = 0;
  virtual Task<Outcome<Lease>> show_lease(Target target, Revision lease) = 0;
  /// Succeeds once none of the lease's keys is visible.
  virtual Task<Outcome<void>> revoke_lease(Target target, Revision lease, Caller caller) = 0;

  /// Fails with overloaded if it would have to wait and too many requests of this loop do.
  virtual Task<Outcome<LockGrant>> acquire_lock(Target target, Acquire acquire) = 0;
  /// Releases the lock, or leaves its queue. Fails with fenced if the token is in neither place.
  virtual Task<Outcome<void>> release_lock(Target target, Fence fence, Caller caller) = 0;
  virtual Task<Outcome<HeldLock>> show_lock(Target target, std::string name) = 0;
  /// Up to `limit` (1 to 1,000) held locks whose names sort after `after`.
  virtual Task<Outcome<HeldLocks>> list_locks(Target target, std::string after,
                                              std::size_t limit) = 0;

  virtual Task<Outcome<Listing>> list(Target target, List list) = 0;

  /// Asks all shards about Target::tables, or about every table if that is empty. Shards that do
  /// not respond make the survey incomplete.
  virtual Task<TableSurvey> survey_tables(Target target) = 0;
  /// Makes the call on each of `shards` concurrently, and fails if one does. The pages are in their
  /// order.
  virtual Task<Outcome<std::vector<StreamPage>>> read_stream(Target target,
                                                             std::vector<unsigned> shards,
                                                             StreamCall request) = 0;
  /// Restore locks do not apply to it.
  virtual Task<Outcome<Inventory>> inventory(Target target, unsigned shard, InventoryCall page) = 0;

  /// A page has every write that was acknowledged before it began. Failures: those of list();
  /// unknown_index, index_building, index_failed, bad_query, too_many.
  virtual Task<Outcome<kv::QueryPage>> query(Target target, IndexQuery query) = 0;
  /// The same guarantee. An index that a shard does not have is index_building.
  virtual Task<Outcome<IndexListing>> scan_index(Target target, IndexScan scan) = 0;
  /// `prefix` is that of the query's keys. It only saves work, so a caller can go on after a
  /// failure.
  virtual Task<Outcome<Reserved>> reserve(Target target, std::string prefix, Reserve request) = 0;
  /// One element for each of up to 1,024 index ids. Neither a shard that does not respond nor a
  /// restore makes it fail.
  virtual Task<Outcome<std::vector<IndexProgress>>> index_progress(
      Target target, std::vector<std::uint64_t> indexes) = 0;

  /// The deadline applies to this call only. The service outlives the feed.
  virtual Task<Outcome<std::unique_ptr<Feed>>> watch(Target target, Watch watch) = 0;
  /// The extent of each shard's change log, by the shard's number.
  virtual Task<Outcome<std::map<std::uint32_t, ShardHistory>>> history(Target target) = 0;
};

}  // namespace ouro::strong
