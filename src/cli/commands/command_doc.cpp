#include "cli/commands/command_doc.hpp"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::size_t line_width = 96, title_width = 24;

std::string joined(const std::vector<std::string>& parts, std::string_view between) {
  std::string text;
  for (const std::string& part : parts) text.append(text.empty() ? "" : between).append(part);
  return text;
}

/// CLI11 puts what a value is checked for behind its type: "TEXT:{a,b}", "UINT:INT in [1 - 9]".
std::pair<std::string, std::vector<std::string>> value_of(const CLI::Option& option) {
  constexpr std::array<std::string_view, 7> checks{
      ":{", ":UINT [TIME]", ":INT in [", ":UINT in [", ":POSITIVE", ":NONNEGATIVE", ":FILE"};
  const std::string whole = option.get_type_name();
  std::size_t end = whole.size();
  for (const std::string_view check : checks) end = std::min(end, whole.find(check));
  std::vector<std::string> words;
  if (whole.compare(end, 2, ":{") == 0)
    words = CLI::detail::split(whole.substr(end + 2, whole.find('}', end) - end - 2), ',');
  const std::string type = whole.substr(0, end);
  if (!words.empty()) return {joined(words, "|"), words};
  return {type == "UINT" || type == "INT" || type == "FLOAT" ? "N" : type, words};
}

OptionDoc describe_option(const CLI::Option& option, bool is_argument) {
  OptionDoc doc;
  if (is_argument) doc.names.push_back(option.get_name(true));
  if (!is_argument)
    for (const std::string& name : option.get_snames()) doc.names.push_back("-" + name);
  if (!is_argument)
    for (const std::string& name : option.get_lnames()) doc.names.push_back("--" + name);
  if (option.get_expected_max() > 0) std::tie(doc.value, doc.words) = value_of(option);
  if (option.get_expected_min() == 0 && !doc.value.empty()) doc.value = "[" + doc.value + "]";
  if (is_argument && doc.words.empty()) doc.value.clear();  // its name says what it is
  doc.needed = option.get_required();
  doc.several = option.get_expected_max() > 1;
  doc.help = option.get_description();
  if (const std::string standard = option.get_default_str();
      !standard.empty() && doc.help.find("[") == doc.help.npos)
    doc.help += (doc.help.empty() ? "[" : " [") + standard + "]";
  return doc;
}

std::string section(std::string_view title,
                    const std::vector<std::pair<std::string, std::string>>& rows) {
  std::size_t column = 0;
  for (const auto& [name, help] : rows)
    if (name.size() <= title_width) column = std::max(column, name.size());
  std::string text = "\n" + std::string(title) + ":\n";
  for (const auto& [name, help] : rows) {
    text += "  " + name;
    if (name.size() > column) text += "\n" + std::string(column + 2, ' ');
    if (name.size() <= column) text += std::string(column - name.size(), ' ');
    text += "  " + wrapped(help, line_width, column + 4) + "\n";
  }
  return text;
}

std::string option_section(std::string_view title, const std::vector<OptionDoc>& options) {
  std::vector<std::pair<std::string, std::string>> rows;
  for (const OptionDoc& option : options)
    if (!option.help.empty())
      rows.emplace_back(option.title() + (option.value.empty() ? "" : " " + option.value),
                        option.help);
  return rows.empty() ? "" : section(title, rows);
}

}  // namespace

std::string OptionDoc::title() const { return joined(names, ", "); }

bool OptionDoc::takes_file() const {
  const std::string& what = names.front().starts_with('-') ? value : names.front();
  return what == "FILE" || what == "DIR";
}

std::string CommandDoc::usage() const {
  std::string text = path;
  for (const OptionDoc& argument : arguments) {
    const std::string name = argument.title() + (argument.several ? "..." : "");
    text += argument.needed ? " " + name : " [" + name + "]";
  }
  for (const OptionDoc& option : options)
    if (option.needed) text += " " + option.names.back() + " " + option.value;
  if (!commands.empty()) text += needs_command ? " COMMAND" : " [COMMAND]";
  return text + " [OPTION]...";
}

std::vector<std::string_view> CommandDoc::headings() const {
  std::vector<std::string_view> all;
  for (const CommandDoc& command : commands)
    if (std::ranges::find(all, command.heading) == all.end()) all.push_back(command.heading);
  return all;
}

CommandDoc describe(const CLI::App& command, const std::string& above) {
  CommandDoc doc;
  doc.word = command.get_name();
  doc.path = above.empty() ? doc.word : above + " " + doc.word;
  doc.summary = command.get_description();
  doc.examples = command.get_footer();
  doc.heading = command.get_group();
  doc.needs_command = command.get_require_subcommand_min() > 0;
  for (const CLI::Option* const option : command.get_options()) {
    const bool is_argument = !option->nonpositional();
    (is_argument ? doc.arguments : doc.options).push_back(describe_option(*option, is_argument));
  }
  for (const CLI::App* const child : command.get_subcommands(nullptr))
    if (!child->get_group().empty()) doc.commands.push_back(describe(*child, doc.path));
  return doc;
}

std::string help_text(const CommandDoc& command) {
  std::string text = command.summary + "\n";
  if (!command.examples.empty()) text += "\nExamples:\n" + command.examples + "\n";
  text += "\nUsage: " + command.usage() + "\n";
  for (const std::string_view heading : command.headings()) {
    std::vector<std::pair<std::string, std::string>> rows;
    for (const CommandDoc& each : command.commands)
      if (each.heading == heading) rows.emplace_back(each.word, each.summary);
    text += section(heading, rows);
  }
  text +=
      option_section("Arguments", command.arguments) + option_section("Options", command.options);
  if (command.path != command.word) return text;
  return text + "\nHelp for a command: " + command.word +
         " help COMMAND\nExit codes: " + std::string(exit_codes) + "\n";
}

const CommandDoc* find_command(const CommandDoc& root, std::span<const std::string> words) {
  const CommandDoc* at = &root;
  for (const std::string& word : words) {
    const auto found = std::ranges::find(at->commands, word, &CommandDoc::word);
    if (found == at->commands.end()) return nullptr;
    at = &*found;
  }
  return at;
}

std::string wrapped(std::string_view text, std::size_t width, std::size_t indent) {
  std::string out;
  std::size_t column = indent;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(' '), text.size());
    const std::string_view word = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    const bool begins = column == indent;
    if (!begins && column + 1 + word.size() > width) {
      out += "\n" + std::string(indent, ' ');
      column = indent;
    } else if (!begins) {
      out += ' ';
      ++column;
    }
    out += word;
    column += word.size();
  }
  return out;
}

}  // namespace ouro::cli
