// How much of its change log a shard keeps, and which rows a trim deletes. Pure.
#pragma once

#include "strong/model/log/change_log.hpp"

#include <cstdint>
#include <vector>

namespace ouro::strong {

/// For watches.
ShardTime retention_ms(const LogPolicy& policy);
ShardTime stream_retention_ms();

/// Whether the log serves `history` or a stream, and not only the last minutes of watches.
bool is_retained(const LogState& log);
/// What counts toward bytes_limit(). Unless the log is retained, events do not.
std::uint64_t limited_bytes(const LogState& log);
std::uint64_t bytes_limit(const LogState& log);
std::uint64_t bytes_limit(std::uint32_t history_mib, bool retained);

struct StoredEvents {
  std::uint64_t position = 0;
  std::uint64_t size = 0;  ///< Of the encoded row.
  EventRow row{};
};

struct Trim {
  TrimPoints to{};  ///< A point that is higher already stays.
  /// Ascending. At least those that a kind of reader loses.
  std::vector<StoredEvents> rows{};
  bool early = false;  ///< For space, and not because of their age.
};

/// Advances the trim points, and returns the deletions of what no reader has any more.
RowChanges apply_trim(const Trim& trim, LogState& log, StreamTable& streams);

/// `now` is serving time.
ShardHistory history_of(const StateRow& state, ShardTime now, const WallReading& wall);

}  // namespace ouro::strong
