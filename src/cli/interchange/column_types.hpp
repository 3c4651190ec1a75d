// The types that `--column-type` gives to the columns of a table.
#pragma once

#include "base/result.hpp"
#include "cli/interchange/number_reader.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::cli {

enum class ColumnType : std::uint8_t { string, number, boolean, json };

struct TypedColumn {
  std::string name;
  ColumnType type = ColumnType::string;
};

/// Parses NAME=TYPE.
Result<TypedColumn> parse_typed_column(std::string_view text);

/// Whether the cell is blank, or has a common marker for a missing value, such as NA.
bool is_missing_cell(std::string_view cell);

/// Whether the cell is a number, and not a code with a leading zero or plus sign.
bool looks_numeric(std::string_view cell);

/// The JSON text of a cell. Numbers keep their digits. A missing value is null, except in a column
/// of strings. The error's message says what was expected.
Result<std::string> cell_as_json(std::string_view cell, ColumnType type, NumberReader& numbers);

}  // namespace ouro::cli
