// Deletes what has expired: keys, receipts and events, and the keys of leases lost in a recovery.
#pragma once

#include "strong/leader/term_context.hpp"

#include <string>
#include <vector>

namespace ouro::strong {

/// Runs one bounded scan at a time. Every deletion is a logged write.
class Sweeper {
 public:
  explicit Sweeper(TermContext& term);

  /// Starts a scan if one is due.
  void tick();
  /// Whether anything may expire, so that shard time must be logged.
  bool has_work() const;

 private:
  /// Keys of the rows that a scan has selected.
  struct Found {
    std::vector<std::string> rows{};
    std::string resume{};        // the first row that the next scan must examine
    ShardTime next = no_expiry;  // when that is due
  };
  enum class Sweep : std::uint8_t { expiry, trim, purge };

  static Result<Found> scan(const Rows& rows, Sweep sweep, std::string from, std::uint64_t bound);

  void start(Sweep sweep);
  void finish(Sweep sweep, Result<Found> found);
  void expire(const std::vector<std::string>& index_rows);
  /// Waits for the key's holds, then deletes it if it is still expired or of a lost lease.
  void delete_if_due(std::string key);
  void check_key(const ReadSet& reads, Result<SeenRows> seen);
  void rewind();

  TermContext& term_;
  std::string expiry_from_;
  std::string trim_from_;
  std::string purge_from_;  // empty: the purge has examined all keys
  bool scanning_ = false;
  std::size_t deleting_ = 0;
  Instant paused_until_{};  // after a read error
};

}  // namespace ouro::strong
