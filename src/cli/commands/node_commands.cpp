// `ouro node`: how nodes are, how they looked to each other, what they run with and what they log.
#include "cli/commands/node_commands.hpp"

#include "cli/commands/log_lines.hpp"
#include "cli/commands/node_table.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <cstdio>

namespace ouro::cli {
namespace {

using Rows = std::vector<std::vector<std::string>>;

constexpr std::chrono::milliseconds between_looks{1000};

struct OfNode {
  Reach reach;
  std::string of;
};

struct LogArguments {
  Reach reach;
  std::string node, level = "trace";
  unsigned lines = 200;
  bool follow = false;

  Request request() const {
    std::string target = fmt::format("/v1/log?lines={}&level={}", lines, level);
    if (!node.empty()) target += "&node=" + percent_encode(node, false);
    return {"GET", std::move(target)};
  }
};

std::string config_text(const Json& document) {
  return node_rows(document, {"SETTING", "VALUE", "SOURCE"}, [](const Json& node) {
    Rows rows;
    for (const Json& setting : node.at("settings"))
      rows.push_back({setting.at("name"), setting.at("value").get<std::string>(),
                      setting.value("origin", "-")});
    return rows;
  });
}

std::string history_text(const Json& document) {
  return node_rows(document, {"PEER", "SINCE", "LIVENESS"}, [](const Json& node) {
    Rows rows;
    for (const Json& member : node.at("members"))
      for (const Json& seen : member.at("seen")) {
        const bool degraded = seen.value("degraded", false);
        rows.push_back({member.at("node"), seen.at("at"),
                        degraded ? "slow" : seen.at("state").get<std::string>()});
      }
    return rows;
  });
}

int show_history(const OfNode& arguments) {
  std::string target = "/v1/sightings";
  if (!arguments.of.empty()) target += "?of=" + percent_encode(arguments.of, false);
  return ask_and_print(arguments.reach, {"GET", std::move(target)}, history_text);
}

int show_log(const LogArguments& arguments) {
  LogLines lines;
  const auto render = [&lines](const Json& document) { return lines.next(document); };
  const int shown = ask_and_print(arguments.reach, arguments.request(), render);
  if (shown != done || !arguments.follow) return shown;
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  while (true) {
    std::fflush(stdout);
    pause_for(between_looks);
    const Result<client::Answer> answer = ask(*client, arguments.reach, arguments.request());
    if (!answer || !answer->ok()) return tell_failure(answer, false);
    const Json document = Json::parse(answer->body, nullptr, false);
    if (!document.is_object() || !document.contains("nodes"))
      return tell_failure(Error{ErrorCode::corruption, "cannot parse the node's response"}, false);
    print_text(lines.next(document));
  }
}

void add_history(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<OfNode>();
  CLI::App& command =
      add_command(group, "history", "Show the liveness history of nodes, as seen by their peers",
                  "  ouro node history n3            which peers marked n3 down, and when");
  command.add_option("NODE", arguments->of, "Observed node; all nodes by default");
  add_reach(command, arguments->reach);
  on_chosen(command, chosen, [arguments] { return show_history(*arguments); });
}

void add_logs(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<LogArguments>();
  CLI::App& command = add_command(group, "logs", "Show recent log messages",
                                  "  ouro node logs --level warn     all nodes, merged by time\n"
                                  "  ouro node logs n2 --follow");
  command.add_option("NODE", arguments->node, "Node name; all nodes by default");
  command.add_option("--level", arguments->level, "Minimum level to show")
      ->check(CLI::IsMember({"trace", "debug", "info", "warn", "error"}));
  command.add_option("--lines", arguments->lines, "Number of recent lines per node")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  add_reach(command, arguments->reach);
  command.add_flag("-f,--follow", arguments->follow, "Keep printing new messages")
      ->excludes("--json")
      ->excludes("--curl");
  on_chosen(command, chosen, [arguments] { return show_log(*arguments); });
}

void add_node_config(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<OfNode>();
  CLI::App& command = add_command(
      group, "config", "Show the configuration of running nodes and the source of each value",
      "  ouro node config n2");
  command.add_option("NODE", arguments->of, "Node name; all nodes by default");
  add_reach(command, arguments->reach);
  on_chosen(command, chosen, [arguments] {
    std::string target = "/v1/config";
    if (!arguments->of.empty()) target += "?node=" + percent_encode(arguments->of, false);
    return ask_and_print(arguments->reach, {"GET", std::move(target)}, config_text);
  });
}

}  // namespace

void add_document(CLI::App& group, Chosen& chosen, const std::string& word, const std::string& help,
                  const std::string& target, Render render) {
  const auto reach = std::make_shared<Reach>();
  CLI::App& command = add_command(group, word, help, "");
  add_reach(command, *reach);
  on_chosen(command, chosen, [reach, target, render = std::move(render)] {
    return ask_and_print(*reach, {"GET", target}, render);
  });
}

void add_node_commands(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(app, "node", "Inspect and maintain nodes",
                                "  ouro node list\n"
                                "  ouro node history n3            liveness history of n3\n"
                                "  ouro node logs --level warn");
  group.require_subcommand(1);
  add_document(group, chosen, "list", "Show the status of each node", "/v1/overview", node_table);
  add_history(group, chosen);
  add_logs(group, chosen);
  add_node_config(group, chosen);
  add_node_compact(group, chosen);
  add_node_workers(group, chosen);
}

}  // namespace ouro::cli
