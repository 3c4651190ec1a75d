#include "client/sdk/expiry.hpp"

#include "base/text.hpp"
#include "client/sdk/retry.hpp"

#include <array>
#include <ctime>
#include <string_view>

namespace ouro::sdk {

Outcome<void> check_ttl(const WriteOptions& options) {
  if (options.ttl && options.keep_ttl) return invalid_call("ttl and keep_ttl exclude each other");
  return {};
}

Outcome<std::optional<Expiry>> parse_expiry(const std::string& text) {
  const Outcome<std::optional<CommitTime>> time = parse_commit_time(text);
  if (!time) return time.error();
  if (!*time) return std::optional<Expiry>();
  return std::optional(std::chrono::floor<Expiry::duration>(**time));
}

Outcome<std::optional<CommitTime>> parse_commit_time(const std::string& text) {
  if (text.empty()) return std::optional<CommitTime>();
  std::tm time{};
  const char* const rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S.", &time);
  const std::string_view fraction = rest == nullptr ? "" : rest;
  const std::string_view digits = fraction.substr(0, fraction.size() - 1);
  const std::optional<unsigned> number = parse_integer<unsigned>(digits);
  if (!number || (digits.size() != 3 && digits.size() != 6) || fraction.back() != 'Z')
    return Failure{Failure::Kind::not_applied, "bad_response", "cannot decode the time " + text};
  const std::chrono::microseconds unit(digits.size() == 3 ? 1000 : 1);
  return std::optional(CommitTime(std::chrono::seconds(timegm(&time)) + *number * unit));
}

std::string commit_time_text(CommitTime time) {
  const auto whole = std::chrono::floor<std::chrono::seconds>(time);
  const std::time_t seconds = whole.time_since_epoch().count();
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 40> date{};
  std::string text(date.data(), std::strftime(date.data(), date.size(), "%FT%T.", &parts));
  const std::string fraction = std::to_string((time - whole).count());
  return text.append(6 - fraction.size(), '0').append(fraction).append(1, 'Z');
}

}  // namespace ouro::sdk
