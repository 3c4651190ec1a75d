// Reads the values of changed keys, for all watches of one event loop.
#pragma once

#include "kv/coordinator.hpp"
#include "kv/feed/value_backlog.hpp"
#include "kv/replica/part.hpp"
#include "kv/scan/page_source.hpp"
#include "runtime/inbox.hpp"
#include "runtime/semaphore.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

/// One read of a key runs at a time, and all watches that ask meanwhile share the next, so the cost
/// of a change does not grow with their number. For use on one loop; borrows what it is given.
class ValueReader {
 public:
  ValueReader(Collaborators with, Coordinator& coordinator);

  /// The result of a strict read that began after this call. It therefore shows every change that
  /// a majority had by then, and no older state than an earlier result. `bytes` is the expected
  /// size of the values. Failures: those of a get, and overloaded.
  Task<Outcome<Found>> read(KeyName name, std::size_t bytes);
  /// The same for several keys, with one read of each arc that is not shared. If a key exists, its
  /// only value is its backup record.
  Task<std::vector<Outcome<Found>>> read_records(PageSource& pages, std::string bucket,
                                                 std::span<const ValueBacklog::Entry> keys);

 private:
  struct ArcRead;
  using Waiter = std::shared_ptr<Inbox<Outcome<Found>>>;
  /// By bucket and key. An entry exists while serve() runs for it.
  using Waiters = std::map<std::pair<std::string, std::string>, std::vector<Waiter>>;

  Task<void> read_arc(PageSource& pages, std::shared_ptr<const cluster::View> view, ArcRead& read);
  Task<void> serve(Waiters::iterator key, std::size_t bytes);
  static Get strict_get(const Waiters::key_type& key, Instant deadline);

  Collaborators with_;
  Coordinator& coordinator_;
  LoopSemaphore bytes_in_flight_;
  Waiters waiters_;
};

}  // namespace ouro::kv
