#include "runtime/time_text.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace ouro {
namespace {

constexpr std::array<std::string_view, 12> months{" Jan ", " Feb ", " Mar ", " Apr ",
                                                  " May ", " Jun ", " Jul ", " Aug ",
                                                  " Sep ", " Oct ", " Nov ", " Dec "};

struct Civil {
  std::chrono::year_month_day date;
  unsigned weekday;  // 0 is Sunday
  std::chrono::hh_mm_ss<std::chrono::microseconds> time;
};

Civil civil(WallTime time) {
  using namespace std::chrono;
  // Years above 9999 do not fit the formats; a clock that far off is wrong anyway.
  constexpr WallTime last = 253402300799'999999;
  const sys_time<microseconds> point{microseconds{std::min(time, last)}};
  const sys_days day = floor<days>(point);
  return {year_month_day{day}, weekday{day}.c_encoding(), hh_mm_ss<microseconds>{point - day}};
}

void append_digits(std::string& out, std::uint64_t value, int width) {
  std::array<char, 20> digits;
  for (int i = width; i-- > 0; value /= 10)
    digits[static_cast<std::size_t>(i)] = static_cast<char>('0' + value % 10);
  out.append(digits.data(), static_cast<std::size_t>(width));
}

void append_clock(std::string& out, const Civil& at) {
  append_digits(out, static_cast<std::uint64_t>(at.time.hours().count()), 2);
  out += ':';
  append_digits(out, static_cast<std::uint64_t>(at.time.minutes().count()), 2);
  out += ':';
  append_digits(out, static_cast<std::uint64_t>(at.time.seconds().count()), 2);
}

std::uint64_t year_of(const Civil& at) {
  return static_cast<std::uint64_t>(static_cast<int>(at.date.year()));
}

/// Of digits only.
std::optional<unsigned> number_at(std::string_view text, std::size_t at, std::size_t size) {
  unsigned value = 0;
  for (const char c : text.substr(at, size)) {
    if (c < '0' || c > '9') return std::nullopt;
    value = value * 10 + static_cast<unsigned>(c - '0');
  }
  return value;
}

}  // namespace

std::string http_date(WallTime time) { return std::string(std::string_view(HttpDate(time))); }

HttpDate::HttpDate(WallTime time) {
  constexpr std::array days{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  const Civil at = civil(time);
  char* const out = text_.data();
  std::copy_n("Sun, 00 Jan 0000 00:00:00 GMT", text_.size(), out);
  const auto put_two = [out](std::size_t place, auto value) {
    const auto number = static_cast<std::uint8_t>(value);
    out[place] = static_cast<char>('0' + number / 10);
    out[place + 1] = static_cast<char>('0' + number % 10);
  };
  std::copy_n(days[at.weekday], 3, out);
  put_two(5, static_cast<unsigned>(at.date.day()));
  std::copy_n(months[static_cast<unsigned>(at.date.month()) - 1].data(), 5, out + 7);
  put_two(12, year_of(at) / 100);
  put_two(14, year_of(at) % 100);
  put_two(17, at.time.hours().count());
  put_two(20, at.time.minutes().count());
  put_two(23, at.time.seconds().count());
}

std::optional<WallTime> parse_http_date(std::string_view text) {
  // Sun, 06 Nov 1994 08:49:37 GMT
  constexpr std::size_t size = 29;
  if (text.size() != size || text.substr(25) != " GMT") return std::nullopt;
  const auto month = std::ranges::find(months, text.substr(7, 5));
  const auto day = number_at(text, 5, 2), year = number_at(text, 12, 4);
  const auto hour = number_at(text, 17, 2), minute = number_at(text, 20, 2),
             second = number_at(text, 23, 2);
  if (month == months.end() || !day || !year || !hour || !minute || !second) return std::nullopt;
  const auto number = static_cast<unsigned>(month - months.begin()) + 1;
  const std::chrono::year_month_day date{std::chrono::year(static_cast<int>(*year)),
                                         std::chrono::month(number), std::chrono::day(*day)};
  if (!date.ok() || *year < 1970 || *hour > 23 || *minute > 59 || *second > 60) return std::nullopt;
  const auto days = std::chrono::sys_days(date).time_since_epoch().count();
  const auto seconds = (static_cast<WallTime>(days) * 24 + *hour) * 3600 + *minute * 60 + *second;
  const WallTime time = seconds * 1'000'000;
  return http_date(time) == text ? std::optional(time) : std::nullopt;
}

std::string rfc3339(WallTime time) {
  const Civil at = civil(time);
  std::string text;
  append_digits(text, year_of(at), 4);
  text += '-';
  append_digits(text, static_cast<unsigned>(at.date.month()), 2);
  text += '-';
  append_digits(text, static_cast<unsigned>(at.date.day()), 2);
  text += 'T';
  append_clock(text, at);
  text += '.';
  append_digits(text, static_cast<std::uint64_t>(at.time.subseconds().count()) / 1000, 3);
  text += 'Z';
  return text;
}

std::string rfc3339_micros(WallTime time) {
  std::string text = rfc3339(time);
  text.pop_back();
  append_digits(text, time % 1000, 3);
  text += 'Z';
  return text;
}

}  // namespace ouro
