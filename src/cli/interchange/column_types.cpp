#include "cli/interchange/column_types.hpp"

#include "api/http/json_text.hpp"
#include "api/http/text.hpp"
#include "base/decimal.hpp"
#include "cli/interchange/json_scanner.hpp"
#include "json/json_tree.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <optional>

namespace ouro::cli {
namespace {

/// `words` are in lower case, and `text` may have any.
bool is_any_word(std::string_view text, std::initializer_list<std::string_view> words) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::any_of(
      words, [&](std::string_view word) { return std::ranges::equal(text, word, {}, lower); });
}

/// Also takes the spellings +5, .5 and 05, which JSON lacks.
Result<std::string> number_as_json(std::string_view text) {
  if (looks_numeric(text)) return std::string(text);
  std::string spelled = text.starts_with('-') ? "-" : "";
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  if (text.starts_with('.')) spelled += '0';
  const std::optional<Decimal> number = Decimal::parse(spelled.append(text));
  if (number && !text.starts_with('-')) return number->text();
  return Error{ErrorCode::invalid_argument,
               "a number such as -1234.5, with a decimal point and without separators or units"};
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

Result<std::string> cell_as_json(std::string_view cell, ColumnType type) {
  if (type == ColumnType::string) {
    std::string json;
    api::put_json_text(json, cell);
    return json;
  }
  if (is_missing_cell(cell)) return std::string("null");
  const std::string_view text = api::trimmed(cell);
  if (type == ColumnType::number) return number_as_json(text);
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
