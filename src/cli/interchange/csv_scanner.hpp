// Splits delimited text into rows and cells (RFC 4180, with any delimiter and line ending).
#pragma once

#include "cli/interchange/text_input.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::cli {

struct CsvDialect {
  char delimiter = ',';
  bool padded = false;    ///< A space after a delimiter belongs to the delimiter.
  bool comments = false;  ///< A line that begins with # is not a row.
};

struct CsvRow {
  std::uint64_t line = 0;
  std::vector<std::string> cells;  ///< Empty only at the end of the input.
};

/// Consumes a line and returns its start.
std::string skip_title_line(TextInput& input);

/// Reads the next row. Cells keep their bytes, including spaces and quoted line breaks.
Result<CsvRow> read_csv_row(TextInput& input, CsvDialect dialect);

}  // namespace ouro::cli
