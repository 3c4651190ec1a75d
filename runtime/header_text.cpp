#include "runtime/header_text.hpp"

#include "base/text.hpp"
#include "runtime/url.hpp"

#include <cstddef>

namespace ouro {

std::string_view bare_etag(std::string_view etag) {
  const std::string_view quoted = etag.substr(etag.starts_with("W/") ? 2 : 0);
  if (quoted.size() < 2 || quoted.front() != '"' || quoted.back() != '"') return quoted;
  return quoted.substr(1, quoted.size() - 2);
}

std::string if_match_value(std::string_view etag) {
  if (etag == "*") return std::string(etag);
  return std::string(1, '"').append(bare_etag(etag)).append(1, '"');
}

std::string encode_meta_name(std::string_view name) {
  std::string encoded;
  for (const char& c : name) {
    if (static_cast<unsigned char>(c) < 0x80)
      encoded += c;
    else
      encoded += percent_encode({&c, 1}, false);
  }
  return encoded;
}

std::string decode_meta_name(std::string_view encoded) {
  std::string name;
  for (std::size_t at = 0; at < encoded.size(); ++at) {
    const unsigned byte =
        encoded[at] == '%' ? parse_integer<unsigned>(encoded.substr(at + 1, 2), 16).value_or(0) : 0;
    if (byte < 0x80) {
      name += encoded[at];
    } else {
      name += static_cast<char>(byte);
      at += 2;
    }
  }
  return is_utf8(name) ? name : std::string(encoded);
}

}  // namespace ouro
