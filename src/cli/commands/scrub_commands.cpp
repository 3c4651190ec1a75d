// `ouro scrub`: shows and controls the disk scrub and the replica scrub.
#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/report.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace ouro::cli {
namespace {

struct ScrubArguments {
  Reach reach;
  std::string action;
  std::string node;
  std::string kind;
};

Request scrub_request(const ScrubArguments& arguments) {
  Request request{"GET", "/v1/scrub"};
  if (arguments.action != "status") request = {"POST", "/v1/scrub/" + arguments.action};
  if (!arguments.node.empty()) request.target += "?node=" + percent_encode(arguments.node, false);
  if (!arguments.kind.empty())
    request.target += (arguments.node.empty() ? "?kind=" : "&kind=") + arguments.kind;
  return request;
}

std::vector<std::vector<std::string>> scrub_rows(const Json& node) {
  std::vector<std::vector<std::string>> rows;
  for (const Json& scrub : node.at("scrubs"))
    rows.push_back({scrub.at("kind"), scrub.at("state"), time_cell(scrub.at("last_finished")),
                    time_cell(scrub.at("next_start")), scrub.at("findings").dump(),
                    scrub.at("skipped").dump()});
  return rows;
}

std::string scrub_table(const Json& document) {
  return node_rows(document,
                   {"SCRUB", "STATE", "LAST FINISHED", "NEXT START", "FINDINGS", "SKIPPED"},
                   scrub_rows);
}

int run_scrub(const ScrubArguments& arguments) {
  const Request request = scrub_request(arguments);
  if (arguments.action == "status") return ask_and_print(arguments.reach, request, scrub_table);
  return with_client(arguments.reach, request, [&](client::Client& client) -> int {
    const Result<client::Answer> answer = ask(client, arguments.reach, request);
    if (!answer || !answer->ok()) return tell_failure(answer, false);
    const Json document = Json::parse(answer->body, nullptr, false);
    if (!document.is_object() || !document.contains("nodes"))
      return tell_failure(Error{ErrorCode::corruption, "the node's response is not valid"}, false);
    print_text(arguments.reach.json ? document.dump() + "\n" : scrub_table(document));
    const auto is_stale = [](const Json& node) { return node.value("stale", false); };
    if (std::ranges::none_of(document.at("nodes"), is_stale)) return done;
    say_error("not all nodes have confirmed the command", "repeat it for those that did not");
    return failed;
  });
}

void add_scrub_action(CLI::App& group, Chosen& chosen, const std::string& action,
                      const std::string& help) {
  const auto arguments = std::make_shared<ScrubArguments>();
  arguments->action = action;
  CLI::App& command = add_command(group, action, help, "  ouro scrub " + action + " n2");
  command.add_option("NODE", arguments->node, "Only this node; all nodes by default");
  if (action != "status")
    command.add_option("--kind", arguments->kind, "Only this scrub; both by default")
        ->check(CLI::IsMember({"disk", "replicas"}));
  add_reach(command, arguments->reach);
  on_chosen(command, chosen, [arguments] { return run_scrub(*arguments); });
}

}  // namespace

void add_scrub(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(app, "scrub", "Show and control the search for corruption",
                                "  ouro scrub status\n"
                                "  ouro scrub start n2 --kind disk");
  group.require_subcommand(1);
  add_scrub_action(group, chosen, "status", "Show the state and schedule of the scrubs");
  add_scrub_action(group, chosen, "start", "Start a round now, from the beginning");
  add_scrub_action(group, chosen, "pause", "Pause the scrubs, also across restarts");
  add_scrub_action(group, chosen, "resume", "Resume the scrubs where they were paused");
}

}  // namespace ouro::cli
