// Quoting of commands that are printed for a person to paste into a POSIX shell.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro {

/// The size of the UTF-8 character at the start of `text` if a terminal only displays it. 0 for
/// C0 and C1 controls, DEL, line separators, bidirectional overrides, and invalid UTF-8.
inline std::size_t printable_size(std::string_view text) {
  if (text.empty()) return 0;
  const auto lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80) return lead >= 0x20 && lead != 0x7f ? 1 : 0;
  const std::size_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc0 || lead > 0xf4 || size > text.size()) return 0;
  std::uint32_t point = lead & (0x7fU >> size);
  for (const char c : text.substr(1, size - 1)) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xc0U) != 0x80) return 0;
    point = point << 6U | (byte & 0x3fU);
  }
  const std::uint32_t least = size == 2 ? 0xa0 : size == 3 ? 0x800 : 0x10000;
  const bool is_invalid = point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff);
  const bool controls_layout =
      (point >= 0x2028 && point <= 0x202e) || (point >= 0x2066 && point <= 0x2069);
  return point < least || is_invalid || controls_layout ? 0 : size;
}

/// Whether every character of `text` has a printable_size().
inline bool is_printable(std::string_view text) {
  while (const std::size_t size = printable_size(text)) text.remove_prefix(size);
  return text.empty();
}

/// A format for which printf(1) writes exactly `bytes`. It is printable and has no single quote.
inline std::string printf_format(std::string_view bytes) {
  std::string format;
  while (!bytes.empty()) {
    const std::size_t size = printable_size(bytes);
    const auto byte = static_cast<unsigned char>(bytes.front());
    // printf takes a leading '-' for an option, and Bash may expand '!' from its history.
    const bool is_special = byte == '\'' || byte == '\\' || byte == '%' || byte == '!' ||
                            (byte == '-' && format.empty());
    if (byte == '\n') {
      format += "\\n";
    } else if (size == 0 || is_special) {
      format += '\\';
      for (const unsigned shift : {6U, 3U, 0U})
        format += static_cast<char>('0' + (static_cast<unsigned>(byte) >> shift & 7U));
    } else {
      format += bytes.substr(0, size);
    }
    bytes.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return format;
}

/// One printable line that a shell splits into exactly `words`, with nothing expanded. Plain words
/// stay as they are, and other printable words get single quotes. The rest are written as
/// "$(printf '...')", because the sh of Debian 12 lacks $'...'. Only line feeds that end a word
/// need that form. No argument of a program can contain a NUL byte.
///
/// Quotes do not stop a program from reading a word as an option. Put "--" before positional words
/// that may start with '-'.
inline std::string shell_command(const std::vector<std::string>& words) {
  constexpr std::string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,/:@%=";
  std::string line;
  for (const std::string_view word : words) {
    // A first word with '=' is an assignment, and zsh expands any word that starts with '='.
    const bool has_active_equals = line.empty() ? word.contains('=') : word.starts_with('=');
    if (!line.empty()) line += ' ';
    if (!word.empty() && !has_active_equals &&
        word.find_first_not_of(plain) == std::string_view::npos) {
      line += word;
    } else if (is_printable(word)) {
      line += '\'';
      for (const char c : word) line += c == '\'' ? "'\\''" : std::string(1, c);
      line += '\'';
    } else {
      // Command substitution drops line feeds at the end.
      const std::string_view head = word.substr(0, word.find_last_not_of('\n') + 1);
      line.append("\"$(printf '").append(printf_format(head)).append("')\"");
      if (head.size() < word.size())
        line.append("$'").append(printf_format(word.substr(head.size()))).append("'");
    }
  }
  return line;
}

}  // namespace ouro
