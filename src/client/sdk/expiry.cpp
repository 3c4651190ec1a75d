#include "client/sdk/expiry.hpp"

#include "client/sdk/retry.hpp"

#include <chrono>
#include <format>
#include <locale>
#include <sstream>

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
  std::istringstream stream(text);
  stream.imbue(std::locale::classic());  // the application's locale may have a decimal comma
  CommitTime time;
  if (!(stream >> std::chrono::parse("%FT%TZ", time)) ||
      stream.peek() != std::istringstream::traits_type::eof())
    return Failure{Failure::Kind::not_applied, "bad_response", "cannot decode the time " + text};
  return std::optional(time);
}

std::string commit_time_text(CommitTime time) { return std::format("{:%FT%TZ}", time); }

}  // namespace ouro::sdk
