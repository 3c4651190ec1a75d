// The leases of a bucket and the keys that may be attached to them.
#pragma once

#include "strong/model/rows.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong {

/// Bounds LeaseTable::memory() plus LockTable::memory().
constexpr std::size_t lease_memory_max = std::size_t{32} << 20;

/// The in-memory image of the lease and attachment rows of shard 0. Pure: each change appends the
/// row changes that the caller must log.
class LeaseTable {
 public:
  struct Record {
    LeaseRow row{};
    /// Every key that names the lease, and keys that did so earlier and were not pruned yet.
    std::set<std::string, std::less<>> keys{};
  };

  /// Takes in stored rows. A lease must come before its keys.
  void restore(Revision id, LeaseRow row);
  bool restore_key(Revision id, std::string key);

  const std::map<Revision, Record>& records() const { return records_; }
  /// Null unless the lease exists and has not ended.
  const Record* live(Revision id) const;
  bool any_live() const { return !deadlines_.empty(); }
  /// Fails with lease_not_found or forbidden.
  std::optional<Failure> check_use(Revision id, const Caller& caller) const;
  /// A live lease whose deadline has passed.
  std::optional<Revision> due(ShardTime now) const;
  /// The first deadline of a live lease, or no_expiry.
  ShardTime next_deadline() const;
  /// Those of `ids` that are not live.
  std::vector<Revision> ended_among(std::vector<Revision> ids) const;
  /// The ended leases that list a key in `range`, ascending. A key stays listed until the
  /// transaction that deletes it is decided, so no other lease has ended and left a key there.
  std::vector<Revision> ended_in(const KeyRange& range) const;
  /// An estimate in bytes.
  std::size_t memory() const { return memory_; }

  void grant(Revision id, LeaseRow row, RowChanges& changes);
  /// These three require a live lease.
  void renew(Revision id, ShardTime now, RowChanges& changes);
  void attach(Revision id, const std::string& key, RowChanges& changes);
  /// The record of an ended lease remains until its last key is detached.
  void end(Revision id, RowChanges& changes);
  /// Does nothing unless the key is listed.
  void detach(Revision id, const std::string& key, RowChanges& changes);

 private:
  void erase(Revision id, RowChanges& changes);

  std::map<Revision, Record> records_;
  std::set<std::pair<ShardTime, Revision>> deadlines_;  // of live leases
  std::set<Revision> ended_;                            // the other records
  std::size_t memory_ = 0;
};

/// The deadline of a lease granted or renewed at `now`. Serving time is rounded down to
/// milliseconds, so one more keeps the lease from ending early.
constexpr ShardTime lease_deadline(ShardTime now, std::uint64_t ttl_seconds) {
  return now + ttl_seconds * 1000 + 1;
}

Failure unknown_lease(Revision id);
Failure lease_memory_exhausted();

}  // namespace ouro::strong
