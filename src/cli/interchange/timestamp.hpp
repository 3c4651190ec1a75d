// Parses the times that input files and nodes write.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace ouro::cli {

struct Timestamp {
  std::int64_t unix_ms = 0;  ///< Without an offset, the time is taken as UTC.
  bool has_offset = false;
};

/// Parses RFC 3339 and its common relatives: a space for the "T", no seconds, no time of day, and
/// the offsets that parse_utc_offset() takes. Returns nothing for other text or an impossible date.
std::optional<Timestamp> parse_timestamp(std::string_view text);

/// Parses "Z", "UTC", "GMT", "+01", "+0100" or "+01:00" into minutes east of UTC.
std::optional<int> parse_utc_offset(std::string_view text);

}  // namespace ouro::cli
