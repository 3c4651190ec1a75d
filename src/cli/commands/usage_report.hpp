// Usage by bucket and by user, for `ouro top` and `ouro bucket list`.
#pragma once

#include "cli/commands/command_set.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cli {

/// GET /v1/usage. An empty object if the user may not monitor. Other failures also print a
/// warning.
Json fetch_usage(client::Client& client, const Reach& reach, std::size_t limit);

/// The headings and the cells of the rates in one entry of the usage.
std::vector<std::string> rate_headings();
std::vector<std::string> rate_cells(const Json& entry);
/// A number of bytes in `entry`; "-" if it is absent.
std::string size_cell(const Json& entry, const char* field);

/// The tables of buckets and of users, each after an empty line, if it has rows.
std::string usage_tables(const Json& usage);

/// Reads "500", "20MB" or "1GiB". Nothing for other text, and on overflow.
std::optional<std::uint64_t> parse_byte_size(std::string_view text);

}  // namespace ouro::cli
