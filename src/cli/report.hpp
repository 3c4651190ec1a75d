// The command's one output path: results on standard output, everything else on standard error.
// It escapes control characters (cli/terminal_text.hpp), so that stored text cannot control a
// terminal. Where a function keeps line feeds, pass stored text through escaped() or aligned().
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cli {

/// Lines for people, or JSON, on standard output. Keeps line feeds, tabs and the colours of
/// state_word(). False if the write failed; main() also reports that.
bool print_text(std::string_view text);

/// Data that the user asked for, on standard output: exact in a pipe or a file, and escaped except
/// for line feeds and tabs on a terminal. False if the write failed.
bool print_data(std::string_view bytes);

/// Clears standard output, which must be a terminal.
void clear_screen();

/// One line on standard error.
void say(std::string_view line);

/// Prints a warning, unless it was printed before or too many were. Thread-safe.
void say_warning(std::string_view text);

/// The same for several lines.
void say_lines(std::string_view text);

/// Text on standard error that the user's answer will follow.
void prompt(std::string_view text);

/// Replaces the current line of standard error, which must be a terminal.
void redraw_line(std::string_view line);

/// "error: what", and "hint: next step" below it when there is one.
void say_error(std::string_view what, std::string_view hint);

/// Asks on standard error and reads the answer from standard input; true for a yes.
bool agreed(std::string_view question);

/// Asks like agreed(), and returns the exit code unless the answer is yes. Without a terminal it
/// reports an error with `hint`, which says how to confirm with a flag.
std::optional<int> refusal(std::string_view question,
                           std::string_view hint = "pass --yes to confirm");

/// "1.5 GiB", "12 bytes"
std::string size_text(std::uint64_t bytes);

/// A state, such as "dead" or "warning". Where colours are wanted what is bad is red, and what
/// should be looked at yellow.
std::string state_word(const std::string& word);
/// Whether they are, from now on; at first they are not.
void want_colours(bool wanted);

/// How many columns a text takes: neither colours nor the further bytes of a character count.
std::size_t shown_width(std::string_view text);

/// Rows of cells as columns that are aligned with two spaces between them; the first row is the
/// heading. No trailing spaces.
std::string aligned(const std::vector<std::vector<std::string>>& rows);

}  // namespace ouro::cli
