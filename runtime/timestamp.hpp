// Parses the times that input files and nodes write.
#pragma once

#include "runtime/clock.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace ouro {

struct Timestamp {
  std::int64_t unix_ms = 0;  ///< Without an offset, the time is taken as UTC.
  bool has_offset = false;
  unsigned extra_us = 0;  ///< Beyond `unix_ms`.
};

/// Parses RFC 3339 and its common relatives: a space for the "T", no seconds, no time of day, and
/// the offsets that parse_utc_offset() takes. Returns nothing for other text or an impossible date.
std::optional<Timestamp> parse_timestamp(std::string_view text);

/// The same for a moment: nothing if it has no offset or is before 1970.
std::optional<WallTime> parse_rfc3339(std::string_view text);

/// Parses "Z", "UTC", "GMT", "+01", "+0100" or "+01:00" into minutes east of UTC.
std::optional<int> parse_utc_offset(std::string_view text);

}  // namespace ouro
