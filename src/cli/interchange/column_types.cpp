#include "cli/interchange/column_types.hpp"

#include "api/http/json_text.hpp"
#include "api/http/text.hpp"
#include "base/decimal.hpp"
#include "cli/interchange/json_scanner.hpp"
#include "json/json_tree.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>

namespace ouro::cli {
namespace {

/// `words` are in lower case, and `text` may have any.
bool is_any_word(std::string_view text, std::initializer_list<std::string_view> words) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::any_of(
      words, [&](std::string_view word) { return std::ranges::equal(text, word, {}, lower); });
}

}  // namespace

Result<TypedColumn> parse_typed_column(std::string_view text) {
  constexpr std::array<std::string_view, 4> types{"string", "number", "boolean", "json"};
  const std::size_t equals = text.rfind('=');
  const auto* const type = std::ranges::find(types, text.substr(equals + 1));
  if (equals == text.npos || equals == 0 || type == types.end())
    return Error{ErrorCode::invalid_argument,
                 "--column-type must be NAME=number, NAME=boolean, NAME=json or NAME=string"};
  return TypedColumn{std::string(text.substr(0, equals)),
                     static_cast<ColumnType>(type - types.begin())};
}

bool is_missing_cell(std::string_view cell) {
  return is_any_word(api::trimmed(cell), {"", "na", "n/a", "#n/a", "nan", "null", "\\n"});
}

bool looks_numeric(std::string_view cell) {
  const std::string_view text = api::trimmed(cell);
  return Decimal::parse(text) && JsonTree().parse(text);
}

Result<std::string> cell_as_json(std::string_view cell, ColumnType type, NumberReader& numbers) {
  if (type == ColumnType::string) {
    std::string json;
    api::put_json_text(json, cell);
    return json;
  }
  if (is_missing_cell(cell)) return std::string("null");
  const std::string_view text = api::trimmed(cell);
  if (type == ColumnType::number) return numbers.read(text);
  if (type == ColumnType::boolean) {
    if (is_any_word(text, {"true", "t", "yes", "y", "1"})) return std::string("true");
    if (is_any_word(text, {"false", "f", "no", "n", "0"})) return std::string("false");
    return Error{ErrorCode::invalid_argument, "true, false, yes, no, 1 or 0"};
  }
  JsonTree tree;
  if (tree.parse(text)) return single_line_json(std::string(text));
  return Error{ErrorCode::invalid_argument, "JSON (" + tree.problem() + ")"};
}

}  // namespace ouro::cli
