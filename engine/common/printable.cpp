#include "engine/common/printable.hpp"

#include "base/text.hpp"

#include <cstddef>
#include <optional>

namespace ouro::engine {
namespace {

constexpr std::size_t quoted_max = 64;

Error wrong(std::size_t at, std::string_view what) {
  return {ErrorCode::invalid_argument,
          "character " + std::to_string(at + 1) + " of the key: " + std::string(what)};
}

// The byte that the two digits at `at` stand for.
Result<char> byte_at(std::string_view text, std::size_t at) {
  const std::optional<std::string> byte =
      at + 2 <= text.size() ? from_hex(text.substr(at, 2)) : std::nullopt;
  if (!byte) return wrong(at, "expected two hexadecimal digits");
  return byte->front();
}

}  // namespace

std::string printable(std::string_view bytes) {
  std::string out;
  for (const char byte : bytes) {
    if (byte == '\\') {
      out += "\\\\";
    } else if (byte >= ' ' && byte <= '~') {
      out += byte;
    } else {
      out += "\\x" + to_hex({&byte, 1});
    }
  }
  return out;
}

std::string quoted(std::string_view bytes) {
  const bool cut = bytes.size() > quoted_max;
  return "\"" + printable(bytes.substr(0, quoted_max)) + (cut ? "...\"" : "\"");
}

Result<std::string> from_printable(std::string_view text) {
  std::string bytes;
  if (text.starts_with("0x")) {
    for (std::size_t at = 2; at < text.size(); at += 2) {
      const Result<char> byte = byte_at(text, at);
      if (!byte) return byte.error();
      bytes += *byte;
    }
    return bytes;
  }
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\\') {
      bytes += text[at];
    } else if (text.substr(at + 1, 1) == "\\") {
      bytes += text[++at];
    } else if (text.substr(at + 1, 1) == "x") {
      const Result<char> byte = byte_at(text, at + 2);
      if (!byte) return byte.error();
      bytes += *byte;
      at += 3;
    } else {
      return wrong(at, "a backslash must be followed by another backslash or by xNN");
    }
  }
  return bytes;
}

}  // namespace ouro::engine
