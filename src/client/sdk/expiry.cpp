#include "client/sdk/expiry.hpp"

#include "base/text.hpp"
#include "client/sdk/retry.hpp"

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
  const char* const rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S.", &time);
  const std::string_view fraction = rest == nullptr ? "" : rest;
  const std::optional<unsigned> milliseconds = parse_integer<unsigned>(fraction.substr(0, 3));
  if (!milliseconds || fraction.size() != 4 || fraction.back() != 'Z')
    return Failure{Failure::Kind::not_applied, "bad_response", "cannot decode the expiry " + text};
  return std::optional(Expiry(std::chrono::seconds(timegm(&time)) + Milliseconds(*milliseconds)));
}

}  // namespace ouro::sdk
