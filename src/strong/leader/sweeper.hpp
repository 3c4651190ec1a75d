// Finds what has expired: keys, receipts and ValueRows, and the keys of leases lost in a recovery.
#pragma once

#include "strong/leader/term_context.hpp"

#include <array>
#include <deque>
#include <string>
#include <vector>

namespace ouro::strong {

/// Runs one bounded scan at a time. Every deletion is a logged write. The expiry index is read
/// ahead of time, so that a key's deletion is queued before any request that arrives after its
/// expiry.
class Sweeper {
 public:
  explicit Sweeper(TermContext& term);

  /// Starts the deletion of the keys that are known to expire by `key_time`.
  void expire(ShardTime key_time);
  /// Also starts a scan if one is due.
  void tick();
  /// A lower bound on the expiry of the keys whose deletion has not started.
  ShardTime next_expiry() const;
  /// Whether anything may expire, so that the shard's time must be logged.
  bool has_work() const;

 private:
  enum class Sweep : std::uint8_t { expiry, receipts, values, purge };
  static constexpr std::size_t sweeps = 4;

  struct Scan {
    Sweep sweep = Sweep::expiry;
    std::string from{};
    std::uint64_t bound = 0;   // a time; for a purge, the first valid lease id
    std::uint64_t excess = 0;  // bytes of values to delete whatever their age
  };
  struct Found {
    std::vector<std::string> rows{};  // keys of the selected rows
    std::uint64_t bytes = 0;          // of their values
    std::string resume{};             // the first row that the next scan must examine
    ShardTime next = no_expiry;       // when that is due
    bool more = false;                // the scan ended at its limit
  };

  static Result<Found> run(const Rows& rows, const Scan& scan);

  bool is_due(Sweep sweep);
  std::uint64_t excess_value_bytes() const;
  /// Null for a purge.
  ShardTime* alarm_of(Sweep sweep);
  std::string& from(Sweep sweep) { return from_[static_cast<std::size_t>(sweep)]; }
  void start(Sweep sweep);
  void finish(Sweep sweep, Result<Found> found);
  void remove(Sweep sweep, Found found);
  void rewind();

  TermContext& term_;
  std::array<std::string, sweeps> from_;  // that of the purge is empty once it has seen all keys
  std::deque<std::string> upcoming_;      // rows of the expiry index, in order
  ShardTime scanned_alarm_ = no_expiry;   // that the running scan of that index has taken over
  std::size_t turn_ = 0;                  // sweeps take turns, so that none starves
  bool scanning_ = false;
  Instant paused_until_{};  // after a read error
};

}  // namespace ouro::strong
