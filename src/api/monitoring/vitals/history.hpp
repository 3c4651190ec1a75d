// How did the node do a moment ago, and some hours ago?
//
// Pure. Kept in memory only, some 700 KB: for longer there is /metrics and Prometheus.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>

namespace ouro::api {

/// What is kept, in the order of a row. Rates are a second's, times of the last seconds.
enum class Series : std::uint8_t {
  get,
  put,
  del,
  scan,
  get_p50_us,
  get_p99_us,
  get_p999_us,
  put_p50_us,
  put_p99_us,
  put_p999_us,
  failures,
  indeterminate,
  refusals,
  siblings,
  read_repairs,
  hints_stored,
  hints,
  hints_bytes,
  transfers,
  disk_free,
  resident,
  cpu,
  loop_lag_us,
  region_lag_us,  ///< Behind the region that the node lags most.
  scan_p99_us,
  scanned_keys,
  sync_us,           ///< The mean time of a file sync.
  compaction_bytes,  ///< Written by all databases.
  storage_pressure,  ///< From 0 to 1, of the database that has most.
  queue_p99_us,
  read_wait_p99_us,
  loop_wait_p99_us,  ///< Of the steps that had to wait in the queue of their loop.
};
constexpr auto series_names = std::to_array<std::string_view>({
    "get",
    "put",
    "delete",
    "scan",
    "get_p50_us",
    "get_p99_us",
    "get_p999_us",
    "put_p50_us",
    "put_p99_us",
    "put_p999_us",
    "failures",
    "indeterminate",
    "refusals",
    "siblings",
    "read_repairs",
    "hints_stored",
    "hints",
    "hints_bytes",
    "transfers",
    "disk_free",
    "resident",
    "cpu",
    "loop_lag_us",
    "region_lag_us",
    "scan_p99_us",
    "scanned_keys",
    "sync_us",
    "compaction_bytes",
    "storage_pressure",
    "queue_p99_us",
    "read_wait_p99_us",
    "loop_wait_p99_us",
});

class Row {
 public:
  double& operator[](Series series) { return values_[static_cast<std::size_t>(series)]; }
  double operator[](Series series) const { return values_[static_cast<std::size_t>(series)]; }
  const std::array<double, series_names.size()>& values() const { return values_; }

 private:
  std::array<double, series_names.size()> values_{};
};

struct HistoryRows;

class History {
 public:
  struct Entry {
    std::uint64_t second = 0;  ///< Since 1970.
    Row row;
  };
  static constexpr std::uint64_t coarse_step = 10;  // seconds
  static constexpr std::size_t fine_size = 600;     // 10 minutes
  static constexpr std::size_t coarse_size = 2160;  // 6 hours

  /// Once a second. A clock that was set back begins a new past.
  void add(std::uint64_t second, const Row& row);

  /// Adds those of `rows` that are older than all present entries, as far as there is room.
  void prepend(const HistoryRows& rows);
  /// The fine entries after the second `since`. All entries of both kinds if `since` is 0, or if it
  /// is in the future because the clock was set back.
  HistoryRows rows_after(std::uint64_t since) const;
  /// 0 if there is no entry.
  std::uint64_t last_second() const { return fine_.empty() ? 0 : fine_.back().second; }

  const std::deque<Entry>& fine() const { return fine_; }
  /// One for each 10 seconds: means, but of latencies the greatest.
  const std::deque<Entry>& coarse() const { return coarse_; }

 private:
  void add_up(const Row& row);
  void close_step();

  std::deque<Entry> fine_, coarse_;
  Entry sum_;               // of the present 10 seconds, which begin at its second
  std::size_t summed_ = 0;  // rows in it
};

/// A part of a History on its way between nodes, oldest first.
struct HistoryRows {
  std::deque<History::Entry> fine;
  std::deque<History::Entry> coarse;
};

}  // namespace ouro::api
