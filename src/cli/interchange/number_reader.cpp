#include "cli/interchange/number_reader.hpp"

#include "base/decimal.hpp"
#include "cli/interchange/record.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::string_view number_digits = "0123456789";

/// Replaces typographic characters, and moves the sign of "(5)" and "5-" to the front.
std::string ascii_number(std::string_view text) {
  using Replacement = std::pair<std::string_view, char>;
  constexpr auto replacements = std::to_array<Replacement>(
      {{"\u2212", '-'}, {"\u00a0", ' '}, {"\u202f", ' '}, {"\u2009", ' '}, {"\u2019", '\''}});
  std::string ascii;
  while (!text.empty()) {
    Replacement next{text.substr(0, 1), text.front()};
    for (const Replacement& replacement : replacements)
      if (text.starts_with(replacement.first)) next = replacement;
    ascii += next.second;
    text.remove_prefix(next.first.size());
  }
  if (ascii.starts_with('(') && ascii.ends_with(')')) {
    ascii.front() = '-';
    ascii.pop_back();
  } else if (ascii.ends_with('-')) {
    std::ranges::rotate(ascii, ascii.end() - 1);
  }
  return ascii;
}

/// The digits of a whole number that may be grouped as 1,234,567 or, as in India, 12,34,567.
std::optional<std::string> without_grouping(std::string_view text) {
  const std::size_t first = text.find_first_not_of(number_digits);
  if (first == text.npos) return std::string(text);
  const char mark = text[first];
  if (first == 0 || first > 3 || text.front() == '0' || !std::string_view(",. '").contains(mark))
    return std::nullopt;
  const bool in_pairs = mark == ',' && first < 3 && text.find(mark, first + 1) == first + 3;
  std::string digits(text.substr(0, first));
  for (text.remove_prefix(first); !text.empty();) {
    const std::string_view group = text.substr(1, text.find_first_not_of(number_digits, 1) - 1);
    if (text.front() != mark) return std::nullopt;
    text.remove_prefix(1 + group.size());
    if (group.size() != (in_pairs && !text.empty() ? 2U : 3U)) return std::nullopt;
    digits += group;
  }
  return digits;
}

/// The JSON text, if `text` is a number with this decimal separator. Also takes +5, .5 and 05.
std::optional<std::string> number_with_separator(std::string_view text, char separator) {
  std::string json = text.starts_with('-') ? "-" : "";
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  const std::size_t end = std::min({text.find(separator), text.find_first_of("eE"), text.size()});
  const std::optional<std::string> whole = without_grouping(text.substr(0, end));
  if (!whole) return std::nullopt;
  json += *whole;
  text.remove_prefix(end);
  if (text.starts_with(separator)) {
    json += whole->empty() ? "0." : ".";
    text.remove_prefix(1);
  }
  const std::optional<Decimal> number = Decimal::parse(json.append(text));
  if (!number) return std::nullopt;
  return whole->size() > 1 && whole->front() == '0' ? number->text() : json;
}

}  // namespace

Result<std::string> NumberReader::read(std::string_view text) {
  const auto expected = [](std::string what) {
    return Error{ErrorCode::invalid_argument, std::move(what)};
  };
  const std::string ascii = ascii_number(text);
  if (separator_ != '\0') {
    if (auto number = number_with_separator(ascii, separator_)) return *std::move(number);
    return expected(fmt::format("a number such as -1234{}5, without units", separator_));
  }
  const auto ambiguous = [&](const std::string& what) {
    needs_separator_ = true;
    return expected(what + "; pass --decimal-separator point or --decimal-separator comma");
  };
  const std::string point = number_with_separator(ascii, '.').value_or("");
  const std::string comma = number_with_separator(ascii, ',').value_or("");
  if (point.empty() && comma.empty()) return expected("a number such as -1234.5, without units");
  if (point.empty()) {
    with_comma_ = quoted_excerpt(text);
  } else if (!comma.empty() && point != comma) {
    if (ascii.contains(','))
      return ambiguous(fmt::format("an unambiguous number, but this is {} or {}", point, comma));
    assumed_point_ = quoted_excerpt(text);
  }
  if (!with_comma_.empty() && !assumed_point_.empty())
    return ambiguous(fmt::format("unambiguous numbers, but the file has both {} and {}",
                                 assumed_point_, with_comma_));
  return point.empty() ? comma : point;
}

void SeparatorEvidence::add(std::string_view text) {
  const bool has_point = text.contains('.'), has_comma = text.contains(',');
  if (!has_point && !has_comma) return;
  const std::string ascii = ascii_number(text);
  const bool with_point = number_with_separator(ascii, '.').has_value();
  if (with_point == number_with_separator(ascii, ',').has_value()) return;
  (with_point ? needs_point_ : needs_comma_) = true;
  both_marks_ = both_marks_ || (has_point && has_comma);
}

char SeparatorEvidence::resolve(std::string_view text) const {
  if (!both_marks_ || needs_point_ == needs_comma_) return '\0';
  if (!number_with_separator(ascii_number(text), needs_point_ ? ',' : '.')) return '\0';
  return needs_point_ ? '.' : ',';
}

}  // namespace ouro::cli
