// `ouro node workers`: shows the background workers of nodes.
#include "cli/commands/node_commands.hpp"
#include "runtime/url.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cli {
namespace {

struct WorkersArguments {
  Reach reach;
  std::string node;
};

std::string worker_detail(const Json& worker) {
  if (std::string reason = worker.at("reason"); !reason.empty()) return reason;
  if (worker.at("last_error_at").is_null()) return "-";
  return "last error at " + time_cell(worker.at("last_error_at")) + ": " +
         worker.value("last_error", "");
}

std::vector<std::vector<std::string>> worker_rows(const Json& node) {
  std::vector<std::vector<std::string>> rows;
  for (const Json& worker : node.at("workers")) {
    std::string state = worker.at("state");
    if (worker.value("stuck", false)) state += ", stuck";
    rows.push_back({worker.at("name"), std::move(state), time_cell(worker.at("last_success")),
                    worker.at("errors_total").dump(), worker_detail(worker)});
  }
  return rows;
}

int run_workers(const WorkersArguments& arguments) {
  Request request{"GET", "/v1/workers"};
  if (!arguments.node.empty()) request.target += "?node=" + percent_encode(arguments.node, false);
  return ask_and_print(arguments.reach, request, [](const Json& document) {
    return node_rows(document, {"WORKER", "STATE", "LAST SUCCESS", "ERRORS", "DETAIL"},
                     worker_rows);
  });
}

}  // namespace

void add_node_workers(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<WorkersArguments>();
  CLI::App& command =
      add_command(group, "workers", "Show background work, and why it waits or fails",
                  "  ouro node workers\n"
                  "  ouro node workers n2");
  command.add_option("NODE", arguments->node, "The node to show; all nodes by default");
  add_reach(command, arguments->reach);
  on_chosen(command, chosen, [arguments] { return run_workers(*arguments); });
}

}  // namespace ouro::cli
