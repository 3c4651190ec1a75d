#include "client/sdk/token_source.hpp"

#include "client/sdk/retry.hpp"
#include "net/os/secret_file.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace ouro::sdk {

Outcome<std::string> read_token_file(const std::string& path) {
  constexpr std::string_view blanks = " \t\r\n";
  constexpr std::size_t size_max = 24 << 10;  // as the largest JWT that a node accepts
  Result<std::string> content = net::read_credential_file(path, "the token file");
  if (!content) return invalid_call(content.error().message);
  std::string token = *std::move(content);
  token.erase(token.find_last_not_of(blanks) + 1).erase(0, token.find_first_not_of(blanks));
  const bool printable = std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; });
  if (token.empty() || token.size() > size_max || !printable)
    return invalid_call("the token file " + path + " must contain one token and nothing else");
  return token;
}

TokenSource::TokenSource(std::string token, std::string path, Logger log,
                         std::function<std::string()> provider)
    : path_(std::move(path)),
      log_(std::move(log)),
      provider_(std::move(provider)),
      latest_(std::move(token)),
      accepted_(latest_) {}

std::string TokenSource::current() {
  if (path_.empty()) return provider_ ? provider_() : latest_;
  Outcome<std::string> token = read_token_file(path_);
  const std::lock_guard guard(mutex_);
  if (!std::exchange(unusable_, !token) && !token && log_)
    log_(LogLevel::warning, "keeping the previous token: " + token.error().message);
  if (token) latest_ = *std::move(token);
  return latest_;
}

void TokenSource::note_accepted(const std::string& token) {
  if (path_.empty()) return;
  const std::lock_guard guard(mutex_);
  accepted_ = token;
}

std::optional<std::string> TokenSource::alternative_to(const std::string& rejected) {
  if (std::string token = current(); token != rejected) return token;
  const std::lock_guard guard(mutex_);
  if (!path_.empty() && accepted_ != rejected) return accepted_;
  return std::nullopt;
}

}  // namespace ouro::sdk
