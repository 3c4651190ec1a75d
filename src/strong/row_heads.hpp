// What the host, which does not interpret rows, needs in order to keep their values in value files.
#pragma once

#include "engine/options.hpp"

#include <cstddef>
#include <optional>
#include <string_view>

namespace ouro::strong {

/// For engine::TableSpec::split. Nothing unless the row is that of a key, or its copy in the change
/// log.
std::optional<engine::ValueSplit> split_key_row(std::string_view key, std::string_view row);

/// Whether `bytes` is a head, and not the row itself. The two can have the same size.
bool is_row_head(std::string_view key, std::string_view bytes);

/// Whether the whole row `row` is the revision that `head` describes. Requires is_row_head().
bool matches_head(std::string_view row, std::string_view head);

/// The size of a row of any kind, of which `bytes` may be only the head.
std::size_t whole_row_size(std::string_view key, std::string_view bytes);

}  // namespace ouro::strong
