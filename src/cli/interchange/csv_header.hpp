// Finds the header row of a table below any titles and notes, and with it the delimiter.
#pragma once

#include "cli/interchange/csv_scanner.hpp"
#include "cli/interchange/record.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::cli {

/// The last line on which a header is detected.
constexpr std::uint64_t header_line_max = 50;

/// "Content Type " and "content-type" both become "content_type". Metadata names keep their dashes.
std::string column_name(std::string_view title);

bool is_blank_cell(const std::string& cell);

/// Consumes the lines above the header, which is the first row with the columns that `options`
/// name. If they name none, it is the first that the rows below it fit.
Result<CsvDialect> skip_to_header(TextInput& input, const ImportOptions& options);

/// For a table whose columns `options` name. Consumes the lines up to any header that they replace,
/// and returns the dialect in which most of the first rows have that many columns.
Result<CsvDialect> skip_to_rows(TextInput& input, const ImportOptions& options);

}  // namespace ouro::cli
