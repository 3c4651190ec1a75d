#include "client/sdk/expiry.hpp"

#include "client/sdk/retry.hpp"

#include <charconv>
#include <ctime>
#include <string_view>

namespace ouro::sdk {

Outcome<void> check_ttl(const WriteOptions& options) {
  if (options.ttl && options.keep_ttl) return invalid_call("ttl and keep_ttl exclude each other");
  return {};
}

Outcome<std::optional<Expiry>> parse_expiry(const std::string& text) {
  if (text.empty()) return std::optional<Expiry>();
  std::tm time{};
  unsigned milliseconds = 0;
  const char* const rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S.", &time);
  if (rest == nullptr || std::string_view(rest).size() != 4 || rest[3] != 'Z' ||
      std::from_chars(rest, rest + 3, milliseconds).ptr != rest + 3)
    return Failure{Failure::Kind::not_applied, "bad_response", "cannot decode the expiry " + text};
  return std::optional(Expiry(std::chrono::seconds(timegm(&time)) + Milliseconds(milliseconds)));
}

}  // namespace ouro::sdk
