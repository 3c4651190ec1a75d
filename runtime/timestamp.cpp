#include "runtime/timestamp.hpp"

#include <chrono>
#include <cstddef>

namespace ouro {
namespace {

bool starts_with_digit(std::string_view text) {
  return !text.empty() && text.front() >= '0' && text.front() <= '9';
}

/// Consumes exactly `count` digits. Returns -1 if they are not there.
int take_digits(std::string_view& text, std::size_t count) {
  int value = 0;
  for (; count > 0; --count, text.remove_prefix(1)) {
    if (!starts_with_digit(text)) return -1;
    value = value * 10 + (text.front() - '0');
  }
  return value;
}

bool take_one_of(std::string_view& text, std::string_view characters) {
  if (text.empty() || !characters.contains(text.front())) return false;
  text.remove_prefix(1);
  return true;
}

/// Consumes "hh:mm[:ss[.fraction]]" and returns it in microseconds.
std::optional<std::int64_t> take_time_of_day(std::string_view& text) {
  const int hour = take_digits(text, 2);
  const int minute = take_one_of(text, ":") ? take_digits(text, 2) : -1;
  const int second = take_one_of(text, ":") ? take_digits(text, 2) : 0;
  if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 60)
    return std::nullopt;
  std::int64_t microseconds = ((hour * 60 + minute) * 60 + second) * std::int64_t{1'000'000};
  if (!take_one_of(text, ".,")) return microseconds;
  if (!starts_with_digit(text)) return std::nullopt;
  for (std::int64_t unit = 100'000; starts_with_digit(text); unit /= 10)
    microseconds += unit * take_digits(text, 1);
  return microseconds;
}

}  // namespace

std::optional<int> parse_utc_offset(std::string_view text) {
  if (text == "Z" || text == "z" || text == "UTC" || text == "GMT") return 0;
  const int sign = text.starts_with('-') ? -1 : 1;
  if (!take_one_of(text, "+-")) return std::nullopt;
  const int hours = take_digits(text, 2);
  const int minutes = take_one_of(text, ":") || !text.empty() ? take_digits(text, 2) : 0;
  if (hours < 0 || hours > 23 || minutes < 0 || minutes > 59 || !text.empty()) return std::nullopt;
  return sign * (hours * 60 + minutes);
}

std::optional<Timestamp> parse_timestamp(std::string_view text) {
  const int year = take_digits(text, 4);
  const int month = take_one_of(text, "-") ? take_digits(text, 2) : -1;
  const int day = take_one_of(text, "-") ? take_digits(text, 2) : -1;
  if (year < 0 || month < 0 || day < 0) return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::year(year),
                                         std::chrono::month(static_cast<unsigned>(month)),
                                         std::chrono::day(static_cast<unsigned>(day))};
  if (!date.ok()) return std::nullopt;
  Timestamp stamp;
  stamp.unix_ms = std::chrono::milliseconds(std::chrono::sys_days(date).time_since_epoch()).count();
  if (text.empty()) return stamp;
  if (!take_one_of(text, "Tt ")) return std::nullopt;
  const std::optional<std::int64_t> time = take_time_of_day(text);
  if (!time) return std::nullopt;
  stamp.unix_ms += *time / 1000;
  stamp.extra_us = static_cast<unsigned>(*time % 1000);
  if (text.empty()) return stamp;
  take_one_of(text, " ");
  const std::optional<int> offset = parse_utc_offset(text);
  if (!offset) return std::nullopt;
  stamp.unix_ms -= std::int64_t{*offset} * 60'000;
  stamp.has_offset = true;
  return stamp;
}

std::optional<WallTime> parse_rfc3339(std::string_view text) {
  const std::optional<Timestamp> time = parse_timestamp(text);
  if (!time || !time->has_offset || time->unix_ms < 0) return std::nullopt;
  return static_cast<WallTime>(time->unix_ms) * 1000 + time->extra_us;
}

}  // namespace ouro
