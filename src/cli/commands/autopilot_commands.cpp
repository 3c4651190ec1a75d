// `ouro cluster autopilot`: shows and controls the autopilot.
#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cli {
namespace {

constexpr const char* autopilot_route = "/v1/cluster/autopilot";
constexpr std::size_t autopilot_actions_shown = 10;
constexpr std::chrono::milliseconds retire_poll_interval(500);
constexpr int retire_poll_failures_max = 20;

struct AutopilotArguments {
  Reach reach;
  std::vector<std::string> words;  // settings or node names
  std::string node;
  bool wait = false;
};

std::string timer_text(const Json& seconds) {
  if (seconds.is_null()) return "never";
  const auto count = seconds.get<std::uint64_t>();
  if (count % 3600 == 0) return std::to_string(count / 3600) + "h";
  return count % 60 == 0 ? std::to_string(count / 60) + "m" : std::to_string(count) + "s";
}

std::string autopilot_cell(const Json& entry, const char* field) {
  return entry.at(field).is_null() ? "-" : entry.at(field).get<std::string>();
}

std::string refusal_lines(const Json& refusal) {
  const auto cell = [&refusal](const char* field) {
    return escaped(autopilot_cell(refusal, field));
  };
  return "  " + cell("action") + (refusal.at("node").is_null() ? "" : " " + cell("node")) + " (" +
         cell("reason") + "): " + cell("detail") + "\n    " + cell("command") + "\n";
}

std::string autopilot_text(const Json& document) {
  const bool enabled = document.at("enabled").get<bool>();
  std::string text = std::string("autopilot: ") + (enabled ? "on" : "off") +
                     ", down_after=" + timer_text(document.at("down_after_seconds")) +
                     ", stable_for=" + timer_text(document.at("stable_for_seconds")) + "\n";
  if (enabled && document.at("active") == false)
    text += "the metadata leader has not reported, so countdowns and refusals are unknown\n";
  if (enabled && document.at("marked") == true)
    text +=
        "marked: writes may have a single copy, so dead members are not removed (ouro cluster "
        "autopilot unmark)\n";
  using Rows = std::vector<std::vector<std::string>>;
  Rows out{{"OUT", "REASON", "DRAINED"}}, waiting{{"WAITING", "NODE", "DUE"}};
  Rows actions{{"TIME", "ACTION", "DETAIL"}};
  for (const Json& entry : document.at("out"))
    out.push_back({autopilot_cell(entry, "node"), autopilot_cell(entry, "reason"),
                   entry.at("drained") == true ? "yes" : "no"});
  for (const Json& entry : document.at("waiting"))
    waiting.push_back({autopilot_cell(entry, "action"), autopilot_cell(entry, "node"),
                       entry.at("seconds") == 0
                           ? "next"
                           : "in " + duration_text(entry.at("seconds").get<double>())});
  const Json& past = document.at("actions");
  for (std::size_t i = past.size() - std::min(past.size(), autopilot_actions_shown);
       i < past.size(); ++i)
    actions.push_back({time_cell(past.at(i).at("at")), autopilot_cell(past.at(i), "action"),
                       autopilot_cell(past.at(i), "detail")});
  for (const Rows* const rows : {&out, &waiting, &actions})
    if (rows->size() > 1) text += "\n" + aligned(*rows);
  if (!document.at("refusals").empty()) text += "\nRefused:\n";
  for (const Json& refusal : document.at("refusals")) text += refusal_lines(refusal);
  return text;
}

int show_autopilot(const AutopilotArguments& arguments) {
  return ask_and_print(arguments.reach, {"GET", autopilot_route}, autopilot_text);
}

/// An empty `path` changes the settings.
int send_to_autopilot(const AutopilotArguments& arguments, const std::string& path,
                      const Json& body) {
  Request request = Request::post(autopilot_route + path, body);
  if (path.empty()) request.method = "PUT";
  return ask_and_print(arguments.reach, request, [](const Json& applied) {
    return escaped(applied.at("what").get<std::string>()) + "\n";
  });
}

int enable_autopilot(const AutopilotArguments& arguments) {
  Json body{{"enabled", true}};
  for (const std::string& word : arguments.words) {
    const std::string name = word.substr(0, word.find('='));
    const std::optional<std::uint64_t> seconds =
        parse_duration_seconds(word.substr(std::min(word.size(), name.size() + 1)));
    if ((name != "down_after" && name != "stable_for") ||
        (!seconds && word != "down_after=never")) {
      say_error(
          "invalid setting: " + word,
          "use down_after=30m, down_after=never or stable_for=30s; the units are s, m, h and d");
      return wrong_usage;
    }
    body[name + "_seconds"] = seconds ? Json(*seconds) : Json();
  }
  const int code = send_to_autopilot(arguments, "", body);
  if (code == done && !arguments.reach.json && !arguments.reach.curl)
    say("hint: ouro cluster autopilot shows its state, and whether it needs unmark");
  return code;
}

bool is_named_in(const AutopilotArguments& arguments, const Json& entry) {
  return std::ranges::count(arguments.words, autopilot_cell(entry, "node")) > 0;
}

/// The exit code, or nothing while a node still has data. `epoch` is that of the retirement.
std::optional<int> retirement_outcome(const AutopilotArguments& arguments, const Json& document,
                                      const Json& epoch) {
  if (document.at("epoch") < epoch) return std::nullopt;
  bool drained = true;
  for (const std::string& name : arguments.words) {
    const auto is_removal = [&](const Json& action) {
      return action.at("node") == name && action.at("action") == "remove" &&
             action.at("epoch") > epoch;
    };
    if (std::ranges::any_of(document.at("actions"), is_removal)) continue;
    const Json& out = document.at("out");
    const auto entry = std::find_if(out.begin(), out.end(), [&name](const Json& one) {
      return one.at("node") == name && one.at("reason") == "retired";
    });
    if (entry == out.end() || document.at("enabled") == false) {
      say_error("the retirement of " + name + " was canceled, or the autopilot was turned off",
                "keep the nodes running, and check ouro cluster autopilot");
      return failed;
    }
    drained = drained && entry->at("drained") == true;
  }
  if (!drained) return std::nullopt;
  if (!arguments.reach.json)
    print_text("the nodes have handed over their data and can be stopped\n");
  return done;
}

int await_retirement(const AutopilotArguments& arguments, client::Client& client,
                     const Json& epoch) {
  std::string shown;
  for (int failures = 0;; pause_for(retire_poll_interval)) {
    const Result<client::Answer> answer = ask(client, arguments.reach, {"GET", autopilot_route});
    if (!answer || !answer->ok()) {
      if (++failures > retire_poll_failures_max) return tell_failure(answer, false);
      continue;
    }
    failures = 0;
    const Json document = Json::parse(answer->body);
    if (const std::optional<int> code = retirement_outcome(arguments, document, epoch))
      return *code;
    std::string refused;
    for (const Json& refusal : document.at("refusals"))
      if (is_named_in(arguments, refusal) || refusal.at("reason") == "change_stuck")
        refused += refusal_lines(refusal);
    if (std::exchange(shown, refused) != refused && !refused.empty())
      say_lines("waiting, because the autopilot refuses:\n" + refused);
  }
}

int retire_nodes(const AutopilotArguments& arguments) {
  const Json body{{"nodes", arguments.words}};
  if (!arguments.wait) return send_to_autopilot(arguments, "/retire", body);
  const Request request = Request::post(std::string(autopilot_route) + "/retire", body);
  return with_client(arguments.reach, request, [&](client::Client& client) -> int {
    const Result<client::Answer> answer = ask(client, arguments.reach, request);
    if (!answer || !answer->ok()) return tell_failure(answer, true);
    try {
      const Json applied = Json::parse(answer->body);
      print_text(arguments.reach.json ? answer->body
                                      : escaped(applied.at("what").get<std::string>()) + "\n");
      return await_retirement(arguments, client, applied.at("epoch"));
    } catch (const Json::exception&) {
      say_error("cannot parse the node's response", "check ouro cluster autopilot");
      return indeterminate;
    }
  });
}

}  // namespace

void add_cluster_autopilot(CLI::App& cluster, Chosen& chosen) {
  const auto arguments = std::make_shared<AutopilotArguments>();
  CLI::App& group = add_command(
      cluster, "autopilot", "Show and control automatic joins, replacements and removals",
      "  ouro cluster autopilot                     show settings, countdowns and refusals\n"
      "  ouro cluster autopilot on down_after=1h\n"
      "  ouro cluster autopilot retire n4 --wait");
  add_reach(group, arguments->reach);
  group.require_subcommand(0, 1);
  // CLI11 also calls this after the callback of a subcommand.
  group.callback([&chosen, arguments] {
    if (!chosen.action) chosen.action = BoundAction<AutopilotArguments>{arguments, show_autopilot};
  });
  const auto add = [&](const std::string& word, const char* help, const char* example,
                       int (*action)(const AutopilotArguments&)) -> CLI::App& {
    CLI::App& command =
        add_command(group, word, help, "  ouro cluster autopilot " + word + example);
    add_reach(command, arguments->reach);
    on_chosen(command, chosen, arguments, action);
    return command;
  };
  add("on", "Turn the autopilot on, or change its timers", " down_after=30m stable_for=30s",
      enable_autopilot)
      .add_option("SETTING", arguments->words, "down_after=DURATION|never, stable_for=DURATION");
  add("off", "Turn the autopilot off; a running change continues", "",
      [](const AutopilotArguments& given) {
        return send_to_autopilot(given, "", {{"enabled", false}});
      });
  add("unmark", "Sync all members, so that dead members can be removed again", "",
      [](const AutopilotArguments& given) {
        return send_to_autopilot(given, "/unmark", Json::object());
      });
  add("admit", "Let a removed or retired node join again", " n3",
      [](const AutopilotArguments& given) {
        return send_to_autopilot(given, "/admit", {{"node", given.node}});
      })
      .add_option("NODE", arguments->node, "Node name")
      ->required();
  CLI::App& retire =
      add("retire", "Move all data off nodes, and remove them once they have stopped",
          " n4 n5 --wait", retire_nodes);
  retire.add_option("NODE", arguments->words, "Node names")->required();
  retire.add_flag("--wait", arguments->wait, "Wait until the nodes can be stopped");
}

}  // namespace ouro::cli
