// `ouro node compact`: starts a compaction on nodes and waits for it.
#include "cli/commands/node_commands.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace ouro::cli {
namespace {

constexpr std::chrono::milliseconds compaction_poll{250};
/// A node may miss a few polls under load. After this many in a row it is reported as it is.
constexpr unsigned compaction_polls_missed_max = 20;

struct CompactArguments {
  Reach reach;
  std::string node;
  bool no_wait = false;

  Request request(std::string method, std::string path) const {
    if (!node.empty()) path += "?node=" + percent_encode(node, false);
    return {std::move(method), std::move(path)};
  }
};

/// A node that did not respond has no state.
bool has_node_in(const Json& document, const std::string& state) {
  return std::ranges::any_of(document.at("nodes"),
                             [&](const Json& node) { return node.value("state", "") == state; });
}

std::string compaction_table(const Json& document) {
  return node_rows(document, {"STATE", "FILES", "FREED", "TABLES", "ERROR"}, [&](const Json& node) {
    const std::string error = node.value("last_error", "");
    return std::vector<std::vector<std::string>>{
        {node.at("state"),
         fmt::format("{}/{}", node.value("files_done", 0), node.value("files", 0)),
         size_text(node.at("freed_bytes").get<std::uint64_t>()),
         size_text(node.at("table_bytes").get<std::uint64_t>()), error.empty() ? "-" : error}};
  });
}

int compact_and_wait(const CompactArguments& arguments, const Request& start,
                     client::Client& client) {
  Result<client::Answer> answer = ask(client, arguments.reach, start);
  for (unsigned missed = 0;;) {
    if (!answer || !answer->ok()) return tell_failure(answer, false);
    const Json document = Json::parse(answer->body, nullptr, false);
    if (!document.is_object() || !document.contains("nodes"))
      return tell_failure(Error{ErrorCode::corruption, "the node's response is not valid"}, false);
    const bool running = has_node_in(document, "running");
    missed = has_node_in(document, "") ? missed + 1 : 0;
    if (arguments.no_wait || (!running && (missed == 0 || missed > compaction_polls_missed_max))) {
      print_text(arguments.reach.json ? document.dump() + "\n" : compaction_table(document));
      // "idle" means that the node restarted or never got the request.
      const bool incomplete = has_node_in(document, "failed") || has_node_in(document, "idle");
      return missed > 0 || incomplete ? failed : done;
    }
    pause_for(compaction_poll);
    answer = ask(client, arguments.reach, arguments.request("GET", "/v1/compaction"));
  }
}

int run_compact(const CompactArguments& arguments) {
  const Request start = arguments.request("POST", "/v1/compact");
  return with_client(arguments.reach, start, [&](client::Client& client) {
    return compact_and_wait(arguments, start, client);
  });
}

}  // namespace

void add_node_compact(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<CompactArguments>();
  CLI::App& command = add_command(
      group, "compact", "Free the disk space of deleted, overwritten and expired data now",
      "  ouro node compact n2\n"
      "  ouro node compact --no-wait     all nodes, in the background");
  command.add_option("NODE", arguments->node, "The node to compact; all nodes by default");
  command.add_flag("--no-wait", arguments->no_wait, "Return as soon as the compaction has started");
  add_reach(command, arguments->reach);
  on_chosen(command, chosen, [arguments] { return run_compact(*arguments); });
}

}  // namespace ouro::cli
