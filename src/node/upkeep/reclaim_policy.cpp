#include "node/upkeep/reclaim_policy.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr unsigned garbage_when_busy = 500;
constexpr unsigned garbage_when_quiet = 200;
constexpr unsigned garbage_when_full = 50;

// Pauses between passes, and the average rates at which sampling may read.
constexpr Duration rest_when_full = std::chrono::seconds(2);
constexpr Duration rest_after_writes = std::chrono::seconds(10);
constexpr Duration rest_when_idle = std::chrono::seconds(60);
constexpr std::uint64_t rate_when_full = std::uint64_t{64} << 20;
constexpr std::uint64_t rate_after_writes = std::uint64_t{8} << 20;
constexpr std::uint64_t rate_when_idle = std::uint64_t{2} << 20;

// An idle node rests for a share of its idle time, so an expired value outstays its TTL by at most
// that share. A few changes may be the node's own, or deletes of large values.
constexpr int idle_time_divisor = 4;
constexpr Duration rest_max_after_changes = std::chrono::hours(8);
constexpr Duration rest_max_unchanged = std::chrono::hours(24);
constexpr Duration write_window = std::chrono::minutes(1);
/// A node that logs less than this in a window counts as idle.
constexpr std::uint64_t active_log_bytes = std::uint64_t{16} << 10;

constexpr Duration quiet_after = std::chrono::seconds(5);
/// Fewer changes than this in a window, such as the node's own probes, wait for the idle pass.
constexpr std::uint64_t changes_worth_a_pass = 64;

// As fractions of the memtable's capacity.
constexpr std::uint64_t busy_bytes_divisor = 256;
constexpr std::uint64_t garbage_bytes_divisor = 64;
constexpr std::uint64_t flush_bytes_divisor = 8;

}  // namespace

std::optional<ReclaimPass> ReclaimPolicy::next(const ReclaimSignals& signals) {
  const Instant now = signals.now;
  const std::uint64_t logged = signals.log_bytes - std::exchange(log_bytes_, signals.log_bytes);
  if (logged > memtable_capacity_ / busy_bytes_divisor) last_busy_ = now;
  slow_scans_ = slow_scans_ || signals.slow_scans;
  const std::uint64_t changes = signals.last_sequence - sequence_;
  follow_up_ = follow_up_ || signals.last_sequence - window_.last_sequence >= changes_worth_a_pass;
  const bool wanted = follow_up_ || slow_scans_;
  if (wanted || signals.bucket_swept || signals.disk_full ||
      signals.log_bytes - window_.log_bytes >= active_log_bytes)
    last_active_ = now;
  const bool due =
      signals.bucket_swept ||
      (signals.disk_full && changes > 0 && has_rested(now, rest_when_full, rate_when_full)) ||
      (wanted && has_rested(now, rest_after_writes, rate_after_writes)) ||
      has_rested(now, idle_rest(changes > 0), rate_when_idle);  // values expire without any write
  if (due || now - window_.now >= write_window) window_ = signals;
  if (!due) return std::nullopt;

  const bool thorough =
      signals.bucket_swept || signals.disk_full || now - last_busy_ >= quiet_after;
  ReclaimPass pass;
  pass.flush = signals.bucket_swept || slow_scans_ ||
               (thorough && signals.memtable_bytes >= memtable_capacity_ / flush_bytes_divisor);
  pass.garbage_permille = thorough ? garbage_when_quiet : garbage_when_busy;
  if (signals.disk_full) pass.garbage_permille = garbage_when_full;
  pass.garbage_bytes = slow_scans_ ? 0 : memtable_capacity_ / garbage_bytes_divisor;
  sequence_ = signals.last_sequence;
  follow_up_ = !thorough;
  slow_scans_ = false;
  return pass;
}

// Once values are gone, the tombstones that hid them are garbage too.
void ReclaimPolicy::finished(Instant now, std::uint64_t sampling_cost, bool freed_space) {
  last_pass_ = now;
  cost_ = sampling_cost;
  follow_up_ = follow_up_ || freed_space;
}

Duration ReclaimPolicy::idle_rest(bool changed) const {
  return std::clamp<Duration>((last_pass_ - last_active_) / idle_time_divisor, rest_when_idle,
                              changed ? rest_max_after_changes : rest_max_unchanged);
}

bool ReclaimPolicy::has_rested(Instant now, Duration least, std::uint64_t bytes_per_second) const {
  const Duration earned = std::chrono::seconds(static_cast<std::int64_t>(cost_ / bytes_per_second));
  return now - last_pass_ >= std::max(least, earned);
}

}  // namespace ouro::node
