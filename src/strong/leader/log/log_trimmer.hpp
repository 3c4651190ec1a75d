// Deletes the oldest rows of a shard's change log: by age, by size, and for disk space.
#pragma once

#include "strong/leader/term_context.hpp"
#include "strong/model/log/retention.hpp"

#include <cstdint>
#include <optional>

namespace ouro::strong {

/// Runs one bounded scan at a time. It reads event rows only, and waits for no reader of the log.
class LogTrimmer {
 public:
  explicit LogTrimmer(TermContext& term) : term_(term) {}

  void tick();
  /// Whether any row will expire, so that the shard's time must be logged.
  [[nodiscard]] bool has_work() const;

 private:
  enum class Reason : std::uint8_t { event_age, record_age, space };

  struct Scan {
    Reason reason = Reason::space;
    std::uint64_t after = 0;
    std::uint64_t last = 0;
    std::uint64_t bound = 0;  // the latest time that has expired, or the bytes to free
    bool drops_events = false;
  };
  struct Found {
    Trim trim{};
    ShardTime time = 0;  // of the last row that was examined
    bool more = false;   // the scan ended at its limit
  };

  static Result<Found> run(const Rows& rows, const Scan& scan);

  std::optional<Scan> next_scan();
  void finish(Reason reason, Result<Found> found);

  TermContext& term_;
  // Lower bounds on the times of the oldest event and stream record.
  ShardTime oldest_event_ = 0;
  ShardTime oldest_record_ = 0;
  Instant scan_at_ = Instant::min();  // max: a scan is running
};

}  // namespace ouro::strong
