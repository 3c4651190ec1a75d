// The reads of a shard's change log. They may wait for the disk, so they run in offloaded jobs.
//
// A row of the log never changes. One that a concurrent trim has deleted gives cursor_too_old.
#pragma once

#include "strong/model/log/change_log.hpp"

#include <cstdint>
#include <memory>

namespace ouro::strong {

/// Whether `given` may be the position at which the shard's clock was `clock`.
constexpr bool has_clock(const FeedPosition& given, Stamp clock) {
  return given.clock == 0 || given.clock == clock;
}

/// Some of the events between `after` and `head`, which is applied and later.
ShardResponse scan_events(const Rows& rows, const PollCall& poll, FeedPosition after,
                          const LogHead& head);

/// The last position whose clock is below `since`. Requires that of `first` to be.
/// If a marker comes next, it is the response's only group.
ShardResponse seek_events(const Rows& rows, Stamp since, std::uint64_t first, FeedPosition last);

struct RecordScan {
  LoggedStream stream{};
  std::uint64_t end = 0;  ///< Exclusive.
  std::uint32_t limit = 0;
  /// The index has no sequence that would show a gap, so this must predate the trim of any record.
  std::shared_ptr<const engine::Snapshot> snapshot{};
};

/// Adds the records from `page.next` on, and advances that.
ShardResponse scan_records(const Rows& rows, const RecordScan& scan, StreamPage page);

}  // namespace ouro::strong
