#include "cli/commands/serve_flags.hpp"

#include "server/settings.hpp"

#include <string>
#include <vector>

namespace ouro::cli {
namespace {

using Kind = server::Setting::Kind;

std::string help_of(const server::Setting& setting) {
  std::string help(setting.help);
  if (help.ends_with('.')) help.pop_back();
  const std::string standard = setting.show(server::Config());
  return standard.empty() || setting.kind == Kind::truth ? help : help + " [" + standard + "]";
}

std::vector<std::string> words_of(const server::Setting& setting) {
  return CLI::detail::split(std::string(setting.words), ' ');
}

void add_setting(CLI::App& command, const server::Setting& setting, server::ServeCommand& serve) {
  const std::string flag = server::flag_name(setting), name(setting.name), help = help_of(setting);
  if (setting.kind == Kind::truth) {
    command.add_flag_callback(
        flag, [&serve, name] { serve.settings[name] = "true"; }, help);
    return;
  }
  CLI::Option* option = nullptr;
  if (setting.kind == Kind::list || setting.kind == Kind::places) {
    const auto take = [&serve, name](const std::vector<std::string>& entries) {
      serve.settings[name] = CLI::detail::join(entries, ",");
    };
    option = command.add_option_function<std::vector<std::string>>(
        flag, take, help + "; may be given several times");
  } else {
    const auto take = [&serve, name](const std::string& text) { serve.settings[name] = text; };
    option = command.add_option_function<std::string>(flag, take, help);
  }
  if (!setting.value.empty()) option->type_name(std::string(setting.value));
  if (setting.kind == Kind::number)
    option->type_name("N")->check(CLI::Range(setting.least, setting.most));
  if (!setting.words.empty()) option->check(CLI::IsMember(words_of(setting)));
}

}  // namespace

void add_settings(CLI::App& command, server::ServeCommand& serve) {
  command
      .add_option("--config", serve.config,
                  "Read settings from a configuration file (man ouro.toml)")
      ->type_name("FILE");
  for (const server::Setting& setting : server::settings()) add_setting(command, setting, serve);
}

}  // namespace ouro::cli
