#include "net/tls/san_pattern.hpp"

#include <algorithm>

namespace ouro::net {
namespace {

char san_folded(char c, SanType type) {
  return type == SanType::dns && c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

/// Removes the text up to and including the first `separator`, and returns the part before it.
std::string_view take_san_part(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

// Only the last star is ever retried, which keeps the time quadratic at worst.
bool san_part_matches(std::string_view pattern, std::string_view text, SanType type) {
  std::size_t in_pattern = 0, in_text = 0, star = std::string_view::npos, retry = 0;
  while (in_text < text.size()) {
    const bool more = in_pattern < pattern.size();
    if (more && pattern[in_pattern] == '*') {
      star = in_pattern++;
      retry = in_text;
    } else if (more && san_folded(pattern[in_pattern], type) == san_folded(text[in_text], type)) {
      ++in_pattern;
      ++in_text;
    } else if (star != std::string_view::npos) {
      in_pattern = star + 1;
      in_text = ++retry;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', in_pattern) == std::string_view::npos;
}

bool san_pattern_matches(std::string_view pattern, SanType type, std::string_view name) {
  const bool for_uri = pattern.contains("://");
  const char separator = for_uri ? '/' : '.';
  if (for_uri != (type == SanType::uri) ||
      std::ranges::count(pattern, separator) != std::ranges::count(name, separator))
    return false;
  while (!pattern.empty() || !name.empty())
    if (!san_part_matches(take_san_part(pattern, separator), take_san_part(name, separator), type))
      return false;
  return true;
}

}  // namespace

bool san_matches(std::string_view patterns, SanType type, std::string_view name) {
  if (name.empty() || name.contains('\0')) return false;
  while (!patterns.empty())
    if (san_pattern_matches(take_san_part(patterns, ','), type, name)) return true;
  return false;
}

}  // namespace ouro::net
