// `ouro config`: what a node can be told, and what one would run with.
#include "cli/commands/command_set.hpp"
#include "cli/commands/serve_command.hpp"
#include "cli/exit_code.hpp"
#include "cli/report.hpp"
#include "runtime/url.hpp"
#include "server/identity_config.hpp"
#include "server/reload_socket.hpp"
#include "server/serve.hpp"
#include "server/settings.hpp"

#include <fmt/format.h>

#include <chrono>
#include <limits>

namespace ouro::cli {
namespace {

struct ConfigArguments {
  server::ServeCommand serve;
  std::string file;
  bool origin = false, json = false;
};

int show(const ConfigArguments& arguments) {
  const Result<server::Config> config = server::read_config(arguments.serve);
  if (!config) {
    say_error(config.error().message, "ouro config sample lists the valid settings");
    return failed;
  }
  if (arguments.json) {
    print_text(fmt::format("{}\n", server::settings_json(*config)));
    return done;
  }
  std::vector<std::vector<std::string>> rows{{"SETTING", "VALUE"}};
  if (arguments.origin) rows.front().emplace_back("SOURCE");
  for (const server::Setting& setting : server::settings()) {
    const std::string value = server::displayed(setting, setting.show(*config));
    rows.push_back({std::string(setting.name), value.empty() ? "-" : value});
    const auto origin = config->origins.find(setting.name);
    if (arguments.origin)
      rows.back().emplace_back(
          name(origin != config->origins.end() ? origin->second : server::Origin::standard));
  }
  for (const server::IssuerValue& value : server::issuer_values(*config)) {
    rows.push_back({value.name, value.text});
    if (arguments.origin) rows.back().emplace_back(name(server::Origin::file));
  }
  print_text(aligned(rows));
  return done;
}

int check_file(ConfigArguments arguments) {
  arguments.serve.config = arguments.file;
  const Result<server::Config> config = server::read_config(arguments.serve);
  if (!config) {
    say_error(config.error().message, "ouro config sample lists the valid settings");
    return failed;
  }
  say(arguments.file + " is valid");
  return done;
}

std::string reload_table(const Json& document) {
  return node_rows(document, {"SETTING", "OLD", "NEW"}, [](const Json& node) {
    std::vector<std::vector<std::string>> rows;
    for (const Json& change : node.value("changed", Json::array()))
      rows.push_back({change.value("name", ""), change.value("from", ""), change.value("to", "")});
    for (const Json& name : node.value("restart", Json::array()))
      rows.push_back({name.get<std::string>(), "changed; takes effect after a restart"});
    // Settings may have been applied although the master keys were not reloaded.
    if (node.contains("error") && rows.empty())
      rows.push_back({"-", "rejected", "the previous settings remain in effect"});
    if (rows.empty()) rows.push_back({"-", "no changes"});
    return rows;
  });
}

int reload_by_request(const Reach& reach, const std::string& name) {
  std::string target = "/v1/config/reload";
  if (!name.empty()) target += "?node=" + percent_encode(name, false);
  Reach rendered = reach;
  rendered.json = false;  // the exit code needs each node's outcome
  bool refused = false;
  const int code = ask_and_print(rendered, {"POST", target}, [&](const Json& document) {
    for (const Json& node : document.at("nodes"))
      if (node.contains("error")) {
        refused = true;
        say_error(node.value("node", "") + ": " + node.value("error", ""), "");
      }
    return reach.json ? document.dump() + "\n" : reload_table(document);
  });
  return refused ? failed : code;
}

int reload_by_signal(int pid, std::chrono::milliseconds timeout, const ConfigArguments& fallback) {
  const Status reloaded = server::reload_process(pid, timeout);
  if (reloaded) return done;
  // A node cannot report if the system forbids its socket.
  if (reloaded.error().code == ErrorCode::unsupported && !fallback.file.empty()) {
    say_warning(reloaded.error().message);
    return check_file(fallback);
  }
  say_error(reloaded.error().message, "");
  return failed;
}

void add_reload(CLI::App& group, Chosen& chosen) {
  struct Arguments {
    Reach reach;
    std::string name;
    int pid = 0;
    ConfigArguments fallback;
  };
  const auto arguments = std::make_shared<Arguments>();
  CLI::App& reload = add_command(
      group, "reload", "Reload the configuration of running nodes",
      "  ouro config reload               all nodes; lists settings that need a restart\n"
      "  ouro config reload n2");
  CLI::Option* const named =
      reload.add_option("NODE", arguments->name, "Node to reload; all nodes by default");
  CLI::Option* const pid =
      reload
          .add_option("--pid", arguments->pid,
                      "Send SIGHUP to this node on this machine and wait for the outcome, as the "
                      "systemd unit does")
          ->check(CLI::Range(1, std::numeric_limits<int>::max()))
          ->excludes(named);
  reload
      .add_option("--fallback-config", arguments->fallback.file,
                  "Validate this file if the process does not report the outcome")
      ->type_name("FILE")
      ->needs(pid);
  arguments->reach.timeout_ms = 30'000;  // nodes wait for each other's key commands
  add_reach(reload, arguments->reach);
  on_chosen(reload, chosen, [arguments] {
    if (arguments->pid != 0)
      return reload_by_signal(arguments->pid,
                              std::chrono::milliseconds(arguments->reach.timeout_ms),
                              arguments->fallback);
    return reload_by_request(arguments->reach, arguments->name);
  });
}

}  // namespace

void add_config(CLI::App& app, Chosen& chosen) {
  CLI::App& group =
      add_command(app, "config", "Show, validate and reload configuration",
                  "  ouro config sample > ouro.toml       write a commented sample file\n"
                  "  ouro config check ouro.toml\n"
                  "  ouro config show --config ouro.toml --origin\n"
                  "  ouro config reload                   apply changes to running nodes");
  group.require_subcommand(1);
  const auto arguments = std::make_shared<ConfigArguments>();
  CLI::App& shown =
      add_command(group, "show", "Show the effective configuration for ouro serve",
                  "  ouro config show --origin        include the source of each value\n"
                  "  ouro config show --config ouro.toml --loops 2");
  add_settings(shown, arguments->serve);
  shown.add_flag("--origin", arguments->origin,
                 "Show the source of each value: default, file, environment or flag");
  shown.add_flag("--json", arguments->json, "Print JSON");
  on_chosen(shown, chosen, [arguments] { return show(*arguments); });
  CLI::App& checked =
      add_command(group, "check", "Validate a configuration file", "  ouro config check ouro.toml");
  checked.add_option("FILE", arguments->file)->required();
  on_chosen(checked, chosen, [arguments] { return check_file(*arguments); });
  add_reload(group, chosen);
  CLI::App& sample =
      add_command(group, "sample", "Print a commented sample configuration file", "");
  on_chosen(sample, chosen, [] {
    print_text(server::sample_file());
    return done;
  });
  CLI::App& table = add_command(group, "table", "Print the settings as a Markdown table", "");
  on_chosen(table, chosen, [] {
    print_text(server::settings_table());
    return done;
  });
}

}  // namespace ouro::cli
