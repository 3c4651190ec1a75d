#include "cli/commands/manual.hpp"

#include "api/http/version.hpp"
#include "server/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string_view>

namespace ouro::cli {
namespace {

/// Text as troff takes it.
std::string roff(std::string_view text) {
  std::string out;
  bool line_begins = true;
  for (const char c : text) {
    if (line_begins && (c == '.' || c == '\'')) out += "\\&";
    if (c == '\\')
      out += "\\e";
    else if (c == '-')
      out += "\\-";
    else
      out += c;
    line_begins = c == '\n';
  }
  return out;
}

std::string heading(const std::string& title, unsigned section) {
  std::string capitals = title;
  for (char& c : capitals) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c;
  return fmt::format(".TH \"{}\" {} \"\" \"ouro {}\" \"Ouro\"\n", roff(capitals), section,
                     api::version());
}

std::string sentence(const std::string& text) {
  return text.empty() || text.ends_with('.') ? text : text + ".";
}

std::string entries(const std::vector<OptionDoc>& options) {
  std::string text;
  for (const OptionDoc& option : options) {
    if (option.help.empty()) continue;  // its name says it
    text += ".TP\n\\fB" + roff(option.title()) + "\\fR";
    if (!option.value.empty()) text += " \\fI" + roff(option.value) + "\\fR";
    text += "\n" + roff(sentence(option.help)) + "\n";
  }
  return text;
}

std::string verbatim(std::string_view lines) { return ".PP\n.nf\n" + roff(lines) + "\n.fi\n"; }

/// Itself and those below it, as far as they do something by themselves.
std::vector<const CommandDoc*> doers(const CommandDoc& command) {
  std::vector<const CommandDoc*> all;
  if (!command.needs_command) all.push_back(&command);
  for (const CommandDoc& each : command.commands)
    std::ranges::copy(doers(each), back_inserter(all));
  return all;
}

bool has(const CommandDoc& command, const OptionDoc& option) {
  return std::ranges::any_of(command.options, [&](const OptionDoc& each) {
    return each.names == option.names && each.help == option.help;
  });
}

/// What all of them take, told once.
std::vector<OptionDoc> common_options(const std::vector<const CommandDoc*>& commands) {
  std::vector<OptionDoc> common = commands.front()->options;
  std::erase_if(common, [&](const OptionDoc& option) {
    return !std::ranges::all_of(commands, [&](const auto* each) { return has(*each, option); });
  });
  return common;
}

std::string synopsis(const std::vector<const CommandDoc*>& commands) {
  std::string text = ".SH SYNOPSIS\n.nf\n";
  for (const CommandDoc* const each : commands) text += "\\fB" + roff(each->usage()) + "\\fR\n";
  return text + ".fi\n";
}

/// A part for each of the commands: what it is for, what only it takes, examples.
std::string parts(const std::vector<const CommandDoc*>& commands,
                  const std::vector<OptionDoc>& common) {
  std::string text;
  for (const CommandDoc* const each : commands) {
    std::vector<OptionDoc> own = each->options;
    std::erase_if(own, [&](const OptionDoc& option) {
      return std::ranges::find(common, option.names, &OptionDoc::names) != common.end();
    });
    text += ".SS " + roff(each->path) + "\n" + roff(sentence(each->summary)) + "\n" +
            entries(each->arguments) + entries(own);
    if (!each->examples.empty()) text += verbatim(each->examples);
  }
  return text;
}

std::string common_end(std::string_view see) {
  return fmt::format(
      ".SH EXIT STATUS\n{}.\n.SH ENVIRONMENT\n.TP\n\\fBOURO_NODE\\fR\nThe nodes to connect to if "
      "\\-\\-node is not given.\n.TP\n\\fBOURO_TOKEN\\fR\nThe bearer token, if \\-\\-token\\-file "
      "is not "
      "given.\n.TP\n\\fBOURO_TOKEN_FILE\\fR, \\fBOURO_CA_FILE\\fR, \\fBOURO_CLIENT_CERT_FILE\\fR, "
      "\\fBOURO_CLIENT_KEY_FILE\\fR\nDefaults of the options with these names.\n.SH SEE ALSO\n{}\n",
      exit_codes, see);
}

/// "ouro-cluster", as "man ouro-cluster" and "man ouro cluster" find it.
std::string page_name(const CommandDoc& command) {
  std::string name = command.path;
  std::ranges::replace(name, ' ', '-');
  return name;
}

ManualPage overview(const CommandDoc& root) {
  std::string text = heading(root.word, 1) + ".SH NAME\n" + roff(root.word) +
                     " \\- a peer\\-to\\-peer key\\-value store\n.SH SYNOPSIS\n\\fB" +
                     roff(root.usage()) + "\\fR\n.SH COMMANDS\n";
  for (const std::string_view group : root.headings()) {
    text += ".SS " + roff(group) + "\n";
    for (const CommandDoc& command : root.commands)
      if (command.heading == group)
        text += ".TP\n\\fB" + roff(page_name(command)) + "\\fR(1)\n" +
                roff(sentence(command.summary)) + "\n";
  }
  text += ".SH OPTIONS\n" + entries(root.options) + ".SH EXAMPLES\n" + verbatim(root.examples);
  return {root.word + ".1", text + common_end("\\fBouro.toml\\fR(5)")};
}

ManualPage page_of(const CommandDoc& command) {
  const std::string name = page_name(command);
  const std::vector<const CommandDoc*> commands = doers(command);
  const std::vector<OptionDoc> common = common_options(commands);
  std::string text = heading(name, 1) + ".SH NAME\n" + roff(name) + " \\- " +
                     roff(command.summary) + "\n" + synopsis(commands);
  if (commands.size() > 1) text += ".SH COMMANDS\n" + parts(commands, common);
  text += ".SH OPTIONS\n";
  if (commands.size() == 1) text += entries(command.arguments);
  text += entries(common);
  if (!command.examples.empty()) text += ".SH EXAMPLES\n" + verbatim(command.examples);
  return {name + ".1", text + common_end("\\fBouro\\fR(1), \\fBouro.toml\\fR(5)")};
}

ManualPage settings_page() {
  const server::Config standard;
  std::string text =
      heading("ouro.toml", 5) +
      ".SH NAME\nouro.toml \\- configuration file of an Ouro node\n.SH DESCRIPTION\nRead by "
      "\\fBouro serve \\-\\-config\\fR. Environment variables override the file, and flags "
      "override both: \\fBhttp_port\\fR is \\fBOURO_HTTP_PORT\\fR in the environment and "
      "\\fB\\-\\-http\\-port\\fR on the command line. \\fBouro config sample\\fR prints a file "
      "with all settings, \\fBouro config check\\fR validates a file.\n.SH SETTINGS\n";
  for (const server::Setting& setting : server::settings()) {
    const std::string value = setting.show(standard);
    text += fmt::format(".TP\n\\fB{}\\fR\n{}{}{}\n", roff(setting.name), roff(setting.help),
                        value.empty() ? "" : " Default: " + roff(value) + ".",
                        setting.live ? " Can be reloaded without a restart." : "");
  }
  return {"ouro.toml.5",
          text + ".SH SEE ALSO\n\\fBouro\\-serve\\fR(1), \\fBouro\\-config\\fR(1)\n"};
}

}  // namespace

std::vector<ManualPage> manual(const CommandDoc& root) {
  std::vector<ManualPage> pages{overview(root)};
  for (const CommandDoc& command : root.commands) pages.push_back(page_of(command));
  pages.push_back(settings_page());
  return pages;
}

}  // namespace ouro::cli
