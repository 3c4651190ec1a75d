// The timing of a network disk behind Linux's page cache. Pure: callers supply the time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <set>
#include <utility>

namespace ouro::bench {

/// The file that disk_model.py shares with the process. Times are in nanoseconds.
struct DiskControl {
  std::int64_t latency, iops, bytes_per_second, cache_bytes;
  std::int64_t nowait_reads;  ///< Whether RWF_NOWAIT starts a read. In Linux 6.1 it does not.

  std::int64_t reads, read_bytes, writes;
  std::int64_t read_time;  ///< Summed over all reads, from submission to completion.
  std::int64_t busy_time;  ///< With at least one read in flight.
};

inline constexpr std::int64_t page_bytes = 4096;

/// The pages of a file from `first` to before `end`, at the time of a system call.
struct DiskAccess {
  std::uint64_t inode;
  std::int64_t file_pages, first, end, now;
};

/// One FIFO queue and one LRU cache. Unless noted, a function returns the time until which the
/// system call blocks. Not thread-safe. Borrows `control`.
class DiskModel {
 public:
  explicit DiskModel(DiskControl& control) : control_(control) {}

  std::int64_t read(const DiskAccess& access) {
    std::int64_t ready = 0;
    for (std::int64_t number = access.first; number < access.end; ++number) {
      if (!cache_.contains({access.inode, number})) read_missing(access, number);
      Page& page = touch({access.inode, number});
      ready = std::max(ready, page.ready);
      if (const std::int64_t ahead = std::exchange(page.ahead, 0); ahead > 0)
        read_ahead(access, number + ahead, number + ahead, 2 * ahead);
    }
    return ready;
  }

  /// RWF_NOWAIT. Returns the first page that it cannot deliver, or `access.end`.
  std::int64_t read_cached(const DiskAccess& access) {
    if (control_.nowait_reads != 0) read(access);
    std::int64_t number = access.first;
    for (; number < access.end && cache_.contains({access.inode, number}); ++number) {
      const Page& page = touch({access.inode, number});
      if (page.ready > access.now || page.ahead > 0) break;
    }
    return number;
  }

  /// POSIX_FADV_WILLNEED. Linux ignores what exceeds the device's largest request.
  std::int64_t advise(const DiskAccess& access) {
    return load(access, access.first, std::min(access.end, access.first + request_pages_max));
  }

  std::int64_t write(const DiskAccess& access) {
    for (std::int64_t number = access.first; number < access.end; ++number) {
      touch({access.inode, number});
      dirty_.emplace(access.inode, number);
    }
    return 0;
  }

  /// SYNC_FILE_RANGE_WRITE.
  std::int64_t start_writeback(const DiskAccess& access) {
    std::erase_if(writing_, [&](const auto& write) { return write.second <= access.now; });
    std::int64_t accepted = 0;
    auto next = dirty_.lower_bound({access.inode, access.first});
    while (next != dirty_.end() && *next < PageId(access.inode, access.end)) {
      DiskAccess run = access;
      run.first = run.end = next->second;
      const std::int64_t limit = std::min(access.end, run.first + request_pages_max);
      while (run.end < limit && dirty_.erase({access.inode, run.end}) > 0) ++run.end;
      accepted = room_at();
      writing_.emplace_back(run, submit(run.end - run.first, access.now));
      ++control_.writes;
      next = dirty_.lower_bound({access.inode, run.end});
    }
    return accepted;
  }

  /// SYNC_FILE_RANGE_WAIT_BEFORE and SYNC_FILE_RANGE_WAIT_AFTER.
  std::int64_t await_writeback(const DiskAccess& access) {
    std::int64_t last = 0;
    for (const auto& [run, done] : writing_)
      if (run.inode == access.inode && run.first < access.end && access.first < run.end)
        last = done;
    return last;
  }

  /// One more request stands for the file system's journal.
  std::int64_t sync(const DiskAccess& access) {
    start_writeback(access);
    ++control_.writes;
    return submit(1, access.now);
  }

 private:
  static constexpr std::int64_t request_pages_max = 64, ahead_pages_max = 32;
  static constexpr std::size_t queued_max = 256;

  using PageId = std::pair<std::uint64_t, std::int64_t>;
  struct Page {
    std::int64_t ready = 0;
    std::int64_t ahead = 0;  // the length of the readahead window that begins here
    std::list<PageId>::iterator use;
  };

  /// Adds the page if it is missing.
  Page& touch(const PageId& id) {
    const auto [entry, added] = cache_.try_emplace(id);
    if (!added) uses_.erase(entry->second.use);
    entry->second.use = uses_.insert(uses_.end(), id);
    while (std::ssize(uses_) > std::max(control_.cache_bytes / page_bytes, request_pages_max)) {
      cache_.erase(uses_.front());
      uses_.pop_front();
    }
    return entry->second;
  }

  /// When the queue accepts another request.
  std::int64_t room_at() const { return queue_.size() < queued_max ? 0 : queue_.front(); }

  /// Returns the time of completion. An idle disk saves up to 20 ms of its rates for a burst.
  std::int64_t submit(std::int64_t pages, std::int64_t now) {
    constexpr std::int64_t second = 1'000'000'000, burst = second / 50;
    const std::int64_t transfer = pages * page_bytes * second / control_.bytes_per_second;
    free_at_ = std::max(free_at_, now - burst) + std::max(second / control_.iops, transfer);
    const std::int64_t done = std::max({now, free_at_, room_at()}) + control_.latency;
    if (queue_.size() == queued_max) queue_.pop_front();
    return queue_.emplace_back(done);
  }

  /// Submits a request for each run of missing pages.
  std::int64_t load(const DiskAccess& access, std::int64_t first, std::int64_t end) {
    std::int64_t accepted = 0;
    end = std::min(end, access.file_pages);
    while (first < end) {
      const std::int64_t limit = std::min(end - first, request_pages_max);
      std::int64_t pages = 0;
      while (pages < limit && !cache_.contains({access.inode, first + pages})) ++pages;
      if (pages == 0) {
        ++first;
        continue;
      }
      accepted = room_at();
      const std::int64_t done = submit(pages, access.now);
      ++control_.reads;
      control_.read_bytes += pages * page_bytes;
      control_.read_time += done - access.now;
      control_.busy_time += done - std::max(access.now, std::exchange(reading_until_, done));
      for (; pages > 0; --pages) touch({access.inode, first++}).ready = done;
    }
    return accepted;
  }

  /// A read counts as sequential if more pages than it lacks are cached right before it.
  void read_missing(const DiskAccess& access, std::int64_t first) {
    std::int64_t behind = 0;
    while (behind < ahead_pages_max && cache_.contains({access.inode, first - behind - 1}))
      ++behind;
    // More at once could evict its own beginning.
    const std::int64_t end = std::min(access.end, first + request_pages_max);
    read_ahead(access, first, end, behind > end - first ? behind : 0);
  }

  /// Loads from `first` to `pages` beyond `window`. Reading `window` then starts the next load.
  void read_ahead(const DiskAccess& access, std::int64_t first, std::int64_t window,
                  std::int64_t pages) {
    pages = std::min({pages, ahead_pages_max, access.file_pages - window});
    load(access, first, window + pages);
    if (pages > 0) touch({access.inode, window}).ahead = pages;
  }

  DiskControl& control_;
  std::map<PageId, Page> cache_;
  std::list<PageId> uses_;  // least recent first
  std::set<PageId> dirty_;
  std::deque<std::pair<DiskAccess, std::int64_t>> writing_;  // with the time of completion
  std::deque<std::int64_t> queue_;                           // when the latest requests complete
  std::int64_t free_at_ = 0, reading_until_ = 0;
};

}  // namespace ouro::bench
