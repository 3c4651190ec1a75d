// `ouro top`: the cluster, live in a terminal.
#include "cli/commands/command_set.hpp"
#include "cli/commands/node_table.hpp"
#include "cli/commands/region_report.hpp"
#include "cli/commands/usage_report.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"

#include <fmt/format.h>

#include <cstdio>

namespace ouro::cli {
namespace {

constexpr int standard_output = 1;

struct TopArguments {
  Reach reach;
  unsigned interval_ms = 1000;
  unsigned count = 0;
  unsigned busiest = 5;
};

/// Empty unless a topology change is running.
std::string change_line(const Json& overview) {
  const Json transfers = overview.value("transfers", Json::object());
  if (!transfers.contains("change")) return {};
  const int total = transfers.value("total_arcs", 0);
  return fmt::format("{}: {} of {} arcs moved\n", escaped(transfers.value("change", "")),
                     total - transfers.value("arcs", 0), total);
}

std::string screen_of(const Json& overview, const Json& usage) {
  const Json health = overview.value("health", Json::object());
  const Json arcs = overview.value("arcs", Json::object());
  const Json hints = overview.value("hints", Json::object());
  std::string text = fmt::format("{}  epoch {}  {}\n", health.value("sentence", "-"),
                                 overview.value("epoch", 0), overview.value("as_of", ""));
  text += fmt::format("arcs: {} with all replicas up, {} at quorum, {} unavailable   hints: {}\n",
                      arcs.value("full", 0), arcs.value("quorum", 0), arcs.value("unavailable", 0),
                      hints.value("count", 0));
  text += change_line(overview) + "\n" + node_table(overview) + region_tables(overview) +
          usage_tables(usage);
  for (const Json& advice : overview.value("advice", Json::array()))
    if (!advice.contains("caused_by"))
      text += fmt::format("\n{}: {}\n  {}\n", advice.value("severity", ""),
                          escaped(advice.value("text", "")), escaped(advice.value("fix", "")));
  return text;
}

int top(const TopArguments& arguments) {
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  const bool redraws = is_terminal(standard_output);
  for (unsigned shown = 0; arguments.count == 0 || shown < arguments.count; ++shown) {
    if (shown > 0) pause_for(std::chrono::milliseconds(arguments.interval_ms));
    const Result<client::Answer> answer = ask(*client, arguments.reach, {"GET", "/v1/overview"});
    if (!answer || !answer->ok()) return tell_failure(answer, false);
    Json overview = Json::parse(answer->body, nullptr, false);
    if (!overview.is_object() || !overview.contains("nodes"))
      return tell_failure(Error{ErrorCode::corruption, "cannot parse the node's response"}, false);
    const Json usage = arguments.busiest > 0
                           ? fetch_usage(*client, arguments.reach, arguments.busiest)
                           : Json::object();
    if (arguments.reach.json) {
      if (!usage.empty()) overview["usage"] = usage;
      print_text(overview.dump() + "\n");
      std::fflush(stdout);
      continue;
    }
    const std::string screen = screen_of(overview, usage);
    if (redraws) clear_screen();
    print_text(redraws ? screen : screen + "\n");
    std::fflush(stdout);
  }
  return done;
}

}  // namespace

void add_top(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<TopArguments>();
  CLI::App& command = add_command(app, "top", "Monitor load, latency, usage, hints and advice",
                                  "  ouro top\n  ouro top --count 1         once, for a script");
  command.add_option("--interval", arguments->interval_ms, "Refresh interval in milliseconds")
      ->check(CLI::Range(100, 3600000))
      ->capture_default_str();
  command.add_option("--count", arguments->count, "Exit after this many refreshes; 0 for no limit")
      ->capture_default_str();
  command.add_option("--busiest", arguments->busiest, "How many buckets and users to show")
      ->check(CLI::Range(0, 1000))
      ->capture_default_str();
  add_nodes(command, arguments->reach);
  command.add_flag("--json", arguments->reach.json, "Print one line of JSON per refresh");
  on_chosen(command, chosen, [arguments] { return top(*arguments); });
}

}  // namespace ouro::cli
