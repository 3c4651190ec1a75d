#include "cli/report.hpp"

#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/terminal_text.hpp"
#include "client/sdk/warnings.hpp"
#include "net/os/journal.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>

namespace ouro::cli {
namespace {

bool colours_wanted = false;

/// Applies `escape` to `text`, except for the colours that state_word() gave to words in it.
std::string escaped_around_colours(std::string_view text, std::string (*escape)(std::string_view)) {
  constexpr std::string_view start = "\x1b[3", reset = "\x1b[0m";
  constexpr std::size_t colour_size = 5, coloured_size_max = 64;
  std::string out;
  for (std::size_t at = text.find(start); colours_wanted && at != std::string_view::npos;) {
    const std::size_t end = text.substr(at, coloured_size_max).find(reset, colour_size);
    if (end != std::string_view::npos) {
      const std::string coloured =
          state_word(escaped(text.substr(at + colour_size, end - colour_size)));
      if (coloured.starts_with(start) && text.substr(at).starts_with(coloured)) {
        out.append(escape(text.substr(0, at))).append(coloured);
        text.remove_prefix(at + coloured.size());
        at = text.find(start);
        continue;
      }
    }
    at = text.find(start, at + 1);
  }
  return out + escape(text);
}

bool write_bytes(std::FILE* stream, std::string_view bytes) {
  return bytes.empty() || std::fwrite(bytes.data(), 1, bytes.size(), stream) == bytes.size();
}

}  // namespace

bool print_text(std::string_view text) {
  return write_bytes(stdout, escaped_around_colours(text, escaped_lines));
}

bool print_data(std::string_view bytes) {
  static const bool terminal = is_terminal(fileno(stdout));
  return terminal ? write_bytes(stdout, escaped_lines(bytes)) : write_bytes(stdout, bytes);
}

void clear_screen() { write_bytes(stdout, "\x1b[H\x1b[2J"); }

void say(std::string_view line) {
  using net::JournalPriority;
  JournalPriority priority = JournalPriority::info;
  if (line.starts_with("error: ") || line.starts_with("hint: ")) priority = JournalPriority::error;
  if (line.starts_with("warning: ")) priority = JournalPriority::warning;
  write_bytes(stderr, fmt::format("{}{}\n", net::journal_prefix(priority), escaped(line)));
}

void say_warning(std::string_view text) {
  static sdk::WarningFilter filter;
  if (const auto line = filter.admit(escaped(text))) say("warning: " + *line);
}

void say_lines(std::string_view text) { write_bytes(stderr, escaped_lines(text) + "\n"); }

void prompt(std::string_view text) { write_bytes(stderr, escaped_lines(text)); }

void redraw_line(std::string_view line) { write_bytes(stderr, "\r" + escaped(line) + "\x1b[K"); }

void say_error(std::string_view what, std::string_view hint) {
  say(fmt::format("error: {}", what));
  if (!hint.empty()) say(fmt::format("hint: {}", hint));
}

bool agreed(std::string_view question) {
  prompt(escaped(question) + " [y/N] ");
  char answer[8] = "";
  if (std::fgets(answer, sizeof answer, stdin) == nullptr) return false;
  return answer[0] == 'y' || answer[0] == 'Y';
}

std::optional<int> refusal(std::string_view question, std::string_view hint) {
  if (!is_terminal(standard_input)) {
    say_error("confirmation required, but standard input is not a terminal; nothing was changed",
              hint);
    return wrong_usage;
  }
  if (agreed(question)) return std::nullopt;
  say("nothing was changed");
  return failed;
}

std::string size_text(std::uint64_t bytes) {
  constexpr std::array<const char*, 4> units{"KiB", "MiB", "GiB", "TiB"};
  if (bytes < 1024) return fmt::format("{} byte{}", bytes, bytes == 1 ? "" : "s");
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
    for (std::string& cell : row) cell = escaped_around_colours(cell, escaped);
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
