// How much happened on a node since a moment ago, and how fast was it?
//
// Pure but for reading the counters.
#pragma once

#include "base/histogram.hpp"
#include "kv/flow/statistics.hpp"
#include "runtime/clock.hpp"

#include <cstdint>
#include <vector>

namespace ouro::api {

/// What all loops of a node had counted at one moment.
struct Readings {
  Instant at{};
  kv::By<kv::Operation, std::uint64_t> operations{};  ///< All but the failures.
  kv::By<kv::Operation, HistogramCounts> latency{};   ///< What clients waited for.
  HistogramCounts loop_lag{};
  HistogramCounts queue_wait{};  ///< Of all operations.
  std::uint64_t failures = 0;    ///< Operations that ended badly, and not by the client's fault.
  std::uint64_t indeterminate = 0;
  std::uint64_t refusals = 0;
  std::uint64_t siblings = 0;
  std::uint64_t read_repairs = 0;
  std::uint64_t hints_stored = 0;
  std::uint64_t hints_dropped = 0;
  std::uint64_t scanned_keys = 0;
  // The loops do not count these; the Recorder adds them.
  std::uint64_t syncs = 0, sync_us = 0;
  std::uint64_t compaction_bytes = 0;
  HistogramCounts read_wait{}, loop_wait{};
};
Readings take_readings(const std::vector<const kv::Statistics*>& loops, Instant now);

/// One kind of operation between two readings.
struct Speed {
  double per_second = 0;
  double p50_us = 0, p99_us = 0, p999_us = 0;
};
Speed speed_of(const Readings& from, const Readings& to, kv::Operation operation);

/// How often a second a count grew between two readings.
double rate_of(const Readings& from, const Readings& to, std::uint64_t Readings::*count);

/// The 99th percentile of the times that were recorded between two readings.
double p99_us(const Readings& from, const Readings& to, HistogramCounts Readings::*times);

/// Whether a tenth of the jobs of the read pool, and more than a few, waited for over 100 ms.
bool is_read_pool_saturated(const Readings& from, const Readings& to);

/// 0 if there was no sync.
double mean_sync_us(const Readings& from, const Readings& to);

/// The latest that any loop was.
double loop_lag_us(const Readings& from, const Readings& to);

}  // namespace ouro::api
