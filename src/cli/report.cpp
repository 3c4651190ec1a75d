#include "cli/report.hpp"

#include "cli/terminal_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>

namespace ouro::cli {
namespace {

bool colours_wanted = false;

/// Escapes a cell, except for the colour that state_word() gave it.
std::string escaped_cell(const std::string& cell) {
  constexpr std::size_t colour_size = 5, reset_size = 4;
  if (cell.starts_with('\x1b') && cell.size() > colour_size + reset_size) {
    const std::string word = cell.substr(colour_size, cell.size() - colour_size - reset_size);
    if (state_word(escaped(word)) == cell) return cell;
  }
  return escaped(cell);
}

}  // namespace

void say(std::string_view line) {
  fmt::print(stderr, "{}\n", escaped_lines(line));
  std::fflush(stderr);
}

void say_error(std::string_view what, std::string_view hint) {
  say(fmt::format("error: {}", what));
  if (!hint.empty()) say(fmt::format("hint: {}", hint));
}

bool agreed(std::string_view question) {
  fmt::print(stderr, "{} [y/N] ", question);
  std::fflush(stderr);
  char answer[8] = "";
  if (std::fgets(answer, sizeof answer, stdin) == nullptr) return false;
  return answer[0] == 'y' || answer[0] == 'Y';
}

std::string size_text(std::uint64_t bytes) {
  constexpr std::array<const char*, 4> units{"KiB", "MiB", "GiB", "TiB"};
  if (bytes < 1024) return fmt::format("{} bytes", bytes);
  double size = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; size >= 1024 && unit + 1 < units.size(); ++unit) size /= 1024;
  return fmt::format("{:.1f} {}", size, units[unit]);
}

std::string state_word(const std::string& word) {
  constexpr std::array<std::string_view, 6> bad{"dead",    "unreachable", "lost",
                                                "problem", "critical",    "error"};
  constexpr std::array<std::string_view, 6> doubtful{"suspect", "degraded", "slow",
                                                     "stale",   "warning",  "paused"};
  const auto is_in = [&word](std::string_view known) { return word.find(known) != word.npos; };
  if (!colours_wanted) return word;
  if (std::ranges::any_of(bad, is_in)) return "\x1b[31m" + word + "\x1b[0m";
  return std::ranges::any_of(doubtful, is_in) ? "\x1b[33m" + word + "\x1b[0m" : word;
}

void want_colours(bool wanted) { colours_wanted = wanted; }

std::size_t shown_width(std::string_view text) {
  std::size_t width = 0;
  bool in_colour = false;
  for (const char c : text) {
    const bool goes_on = (static_cast<unsigned char>(c) & 0xc0) == 0x80;
    if (c == '\x1b') in_colour = true;
    if (!in_colour && !goes_on) ++width;
    if (c == 'm') in_colour = false;
  }
  return width;
}

std::string aligned(const std::vector<std::vector<std::string>>& raw_rows) {
  std::vector<std::vector<std::string>> rows = raw_rows;
  for (auto& row : rows)
    for (std::string& cell : row) cell = escaped_cell(cell);
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], shown_width(row[i]));
  }
  std::string text;
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i)
      line += row[i] + std::string(widths[i] - shown_width(row[i]) + 2, ' ');
    line.erase(line.find_last_not_of(' ') + 1);
    text += line + "\n";
  }
  return text;
}

}  // namespace ouro::cli
