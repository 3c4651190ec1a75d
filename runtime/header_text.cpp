#include "runtime/header_text.hpp"

namespace ouro {

std::string_view bare_etag(std::string_view etag) {
  // Clients up to release 0.4.0 put quotes around whatever they are given, so there can be layers.
  while (true) {
    const std::string_view quoted = etag.substr(etag.starts_with("W/") ? 2 : 0);
    if (quoted.size() < 2 || quoted.front() != '"' || quoted.back() != '"') return quoted;
    etag = quoted.substr(1, quoted.size() - 2);
  }
}

std::string if_match_value(std::string_view etag) {
  if (etag == "*") return std::string(etag);
  return std::string(1, '"').append(bare_etag(etag)).append(1, '"');
}

}  // namespace ouro
