// The locks of a bucket and their queues.
#pragma once

#include "strong/model/rows.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

/// The in-memory image of the place rows of shard 0. A token is issued when a lease joins a queue,
/// so queue order is token order, and the tokens of successive holders rise. Pure: each change
/// appends the row changes that the caller must log.
class LockTable {
 public:
  using Queues = std::map<std::string, std::vector<Revision>, std::less<>>;

  void restore(Revision token, PlaceRow place);

  /// The tokens of each held lock, ascending. The first is the holder's.
  const Queues& queues() const { return queues_; }
  /// Null if there is no such place.
  const PlaceRow* place(Revision token) const;
  std::optional<Revision> token_of(Revision lease, std::string_view lock) const;
  /// Requires a place with that token.
  LockGrant grant_of(Revision token) const;
  /// Fails with fenced unless the token holds the lock.
  std::optional<Failure> check_fence(const Fence& fence) const;
  /// The locks that `lease` holds, in name order.
  std::vector<std::string> held_by(Revision lease) const;
  /// Whether a lease without a place at `lock` may have one. Fails with lock_held or too_many.
  std::optional<Failure> check_room(Revision lease, std::string_view lock, bool queue) const;
  /// An estimate in bytes.
  std::size_t memory() const { return memory_; }

  /// `token` is greater than all earlier ones.
  void enqueue(Revision token, PlaceRow place, RowChanges& changes);
  /// Removes an existing place. Appends its token to `affected`, and that of a new holder.
  void remove(Revision token, RowChanges& changes, std::vector<Revision>& affected);
  /// The same for all places of a lease.
  void remove_lease(Revision lease, RowChanges& changes, std::vector<Revision>& affected);

 private:
  std::map<Revision, PlaceRow> places_;
  Queues queues_;
  std::map<Revision, std::map<std::string, Revision, std::less<>>> by_lease_;
  std::size_t memory_ = 0;
};

}  // namespace ouro::strong
