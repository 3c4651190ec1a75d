// What is there to say about a command? Its help, its manual page and its completion are made of
// this.
//
// Pure: looks at the tree of commands, and at nothing else.
#pragma once

#include <CLI/CLI.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cli {

constexpr std::string_view exit_codes =
    "0 ok, 1 failed, 2 usage error, 3 not found, 4 conflict, 5 unavailable, 6 write outcome "
    "unknown, 7 access denied";

struct OptionDoc {
  std::vector<std::string> names;  ///< "-f", "--follow"; of an argument one, such as "BUCKET".
  std::string value;               ///< What follows it, such as "FILE"; empty: nothing does.
  std::vector<std::string> words;  ///< What its value may be; none: anything.
  std::string help;                ///< With its default.
  bool needed = false, several = false;

  /// "-f, --follow"
  std::string title() const;
  bool takes_file() const;
};

struct CommandDoc {
  std::string path;      ///< "ouro cluster plan"
  std::string word;      ///< "plan"
  std::string summary;   ///< A line.
  std::string examples;  ///< Lines, two blanks before each.
  std::string heading;   ///< Under which its parent lists it.
  std::vector<OptionDoc> arguments, options;
  std::vector<CommandDoc> commands;
  bool needs_command = false;

  /// "ouro cluster weight NODE WEIGHT [OPTION]..."
  std::string usage() const;
  /// The headings of its commands, each once.
  std::vector<std::string_view> headings() const;
};

/// Of a command and all below it. `above`: the path of its parent.
CommandDoc describe(const CLI::App& command, const std::string& above = {});

/// The command below `root` that `words` name; null if there is none.
const CommandDoc* find_command(const CommandDoc& root, std::span<const std::string> words);

/// What -h shows: examples first.
std::string help_text(const CommandDoc& command);

/// `text` in lines of at most `width` characters where its words allow it, `indent` blanks before
/// each but the first.
std::string wrapped(std::string_view text, std::size_t width, std::size_t indent);

}  // namespace ouro::cli
