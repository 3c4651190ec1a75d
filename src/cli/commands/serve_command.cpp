#include "cli/commands/serve_command.hpp"

#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/report.hpp"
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

int run_serve(const server::ServeCommand& command) {
  const Result<server::Config> config = server::read_config(command);
  if (config) return server::run_node(command, *config);
  say_error(config.error().message, "");
  return failed;
}

}  // namespace

void add_settings(CLI::App& command, server::ServeCommand& serve) {
  command
      .add_option("--config", serve.config,
                  "Read settings from a configuration file (man ouro.toml)")
      ->type_name("FILE");
  for (const server::Setting& setting : server::settings()) add_setting(command, setting, serve);
}

void add_serve(CLI::App& app, Chosen& chosen) {
  const auto serve = std::make_shared<server::ServeCommand>();
  CLI::App& command =
      add_command(app, "serve", "Run a node in the foreground",
                  "  ouro serve                                 one node, data in ./ouro-data\n"
                  "  ouro serve --config ouro.toml              a node of a cluster\n"
                  "  ouro serve --join 10.0.0.1:7170 --bind 10.0.0.4 --security-dir /etc/ouro\n"
                  "                                             join that node's cluster\n"
                  "  ouro serve --data-dir /var/lib/ouro --http-port 8080");
  add_settings(command, *serve);
  on_chosen(command, chosen, serve, run_serve);
}

}  // namespace ouro::cli
