// What goes on between nodes: hints, anti-entropy, transfers.
#include "cli/commands/cluster_report.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/plural.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

#include <cmath>

namespace ouro::cli {
namespace {

using Rows = std::vector<std::vector<std::string>>;

std::string count_of(const Json& json, const char* name) {
  return std::to_string(json.value(name, std::uint64_t{0}));
}

std::string age_of(const Json& json, const char* name) {
  const auto at = json.find(name);
  return at != json.end() && at->is_number() ? duration_text(at->get<double>()) : "-";
}

std::string hints_text(const Json& document) {
  const auto rows_of = [](const Json& node) {
    Rows rows;
    for (const Json& target : node.at("targets"))
      rows.push_back({target.at("node"), count_of(target, "hints"),
                      size_text(target.value("bytes", std::uint64_t{0})),
                      age_of(target, "oldest_seconds"), target.value("state", "-"),
                      target.value("last_error", "")});
    return rows;
  };
  const auto count = document.value("hints", std::uint64_t{0});
  const std::string total =
      fmt::format("{}{}\n",
                  count == 0 ? "no pending hints"
                             : fmt::format("{}, {}", with_noun(count, "pending hint"),
                                           size_text(document.value("bytes", std::uint64_t{0}))),
                  document.value("paused", false) ? "; delivery is paused" : "");
  return total + node_rows(document, {"TARGET", "HINTS", "BYTES", "OLDEST", "STATE", "LAST ERROR"},
                           rows_of);
}

std::string repair_text(const Json& document) {
  const auto rows_of = [](const Json& node) {
    const bool differs = node.value("differing_arcs", 0) > 0;
    return Rows{
        {count_of(node, "differing_arcs"), differs ? age_of(node, "oldest_missing_seconds") : "-",
         count_of(node, "rounds_total"), count_of(node, "keys_repaired_total"),
         count_of(node, "arcs_to_hand_over"), node.value("paused", false) ? "paused" : "running"}};
  };
  return node_rows(
      document, {"DIFFERING ARCS", "SINCE", "ROUNDS", "KEYS REPAIRED", "ARCS TO HAND OFF", "STATE"},
      rows_of);
}

/// The running change, from /v1/transfers.
std::string change_text(const Json& document) {
  if (document.value("change", Json()).is_null()) return "no topology change in progress\n";
  std::string text = "topology change in progress (see: ouro cluster status -f)";
  if (const Result<std::string> left = remaining_text(document.dump()); left && !left->empty())
    text += "; " + *left;
  return text + "\n";
}

std::string moves_text(const Json& document) {
  const Result<std::string> shards = shard_moves_text(document.dump());
  return change_text(document) + (shards && !shards->empty() ? *shards + "\n" : "");
}

std::string incoming_shards_text(const Json& document) {
  Rows rows{{"NODE", "BUCKET", "SHARD", "FROM", "BYTES", "ELAPSED"}};
  for (const Json& node : document.at("nodes"))
    for (const Json& stream : node.value("shards", Json::array())) {
      const Json& source = stream.at("source");
      rows.push_back({node.at("node"), stream.at("bucket"), count_of(stream, "shard"),
                      source.is_string() ? source.get<std::string>() : "?",
                      size_text(stream.value("bytes", std::uint64_t{0})),
                      duration_text(stream.value("ms", 0.0) / 1000)});
    }
  return rows.size() > 1 ? aligned(rows) : "";
}

/// Rounds down, so that 100% means complete.
std::string percent_received(const Json& arc) {
  return fmt::format("{:.0f}%", std::floor(100 * arc.value("fraction", 0.0)));
}

std::string incoming_text(const Json& document) {
  const auto rows_of = [](const Json& node) {
    Rows rows;
    for (const Json& arc : node.at("incoming")) {
      std::string sources;
      for (const Json& source : arc.value("sources", Json::array()))
        sources += (sources.empty() ? "" : " ") + source.get<std::string>();
      rows.push_back({count_of(arc, "arc"), sources, percent_received(arc), count_of(arc, "keys"),
                      size_text(arc.value("bytes", std::uint64_t{0})),
                      duration_text(arc.value("ms", 0.0) / 1000), arc.value("problem", "")});
    }
    return rows;
  };
  const std::string text =
      node_rows(document, {"ARC", "FROM", "DONE", "KEYS", "BYTES", "ELAPSED", "PROBLEM"}, rows_of) +
      incoming_shards_text(document);
  return text.empty() ? "no transfers in progress\n" : text;
}

int show_transfers(const Reach& reach) {
  if (!reach.json && !reach.curl)
    if (const int code = ask_and_print(reach, {"GET", "/v1/transfers"}, moves_text); code != done)
      return code;
  return ask_and_print(reach, {"GET", "/v1/transfers/incoming"}, incoming_text);
}

struct Arguments {
  Reach reach;
  std::string target;
  std::string region;
  bool all = false;
  bool quorum = false;
};

/// A command without arguments of its own that posts, and says in a sentence what is so then.
void add_switch(CLI::App& group, Chosen& chosen, const std::shared_ptr<Arguments>& arguments,
                const std::string& word, const std::string& help, const std::string& path,
                const std::string& outcome) {
  CLI::App& command = add_command(group, word, help, "");
  if (path.starts_with("/v1/hints"))
    command.add_option("NODE", arguments->target, "Only hints for this node");
  add_reach(command, arguments->reach);
  on_chosen(command, chosen, [arguments, path, outcome] {
    Json body = Json::object();
    if (!arguments->target.empty()) body["target"] = arguments->target;
    return ask_and_print(arguments->reach, Request::post(path, body),
                         [&](const Json&) { return outcome + "\n"; });
  });
}

int sync_hints(const Arguments& arguments) {
  const bool is_region = !arguments.region.empty();
  if (!is_region && arguments.target.empty()) {
    say_error("NODE or --region is required", "ouro hints sync -h");
    return wrong_usage;
  }
  Json body{is_region ? Json{"region", arguments.region} : Json{"target", arguments.target},
            {"timeout_ms", arguments.reach.timeout_ms}};
  if (arguments.quorum) body["quorum"] = true;
  return ask_and_print(arguments.reach, Request::post("/v1/hints/sync", body), [&](const Json&) {
    return is_region ? "region " + arguments.region + " has caught up with the other regions\n"
                     : arguments.target + " has received all hints that were pending for it\n";
  });
}

void add_hints(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(app, "hints", "Show and control hinted handoff",
                                "  ouro hints list\n"
                                "  ouro hints sync n3      wait until n3 has caught up");
  group.require_subcommand(1);
  const auto arguments = std::make_shared<Arguments>();
  CLI::App& list =
      add_command(group, "list", "Show the pending hints for each node", "  ouro hints list");
  add_reach(list, arguments->reach);
  on_chosen(list, chosen, [arguments] {
    return ask_and_print(arguments->reach, {"GET", "/v1/hints"}, hints_text);
  });
  add_switch(group, chosen, arguments, "pause", "Pause hint delivery", "/v1/hints/pause",
             "hint delivery is paused; to continue, run ouro hints resume");
  add_switch(group, chosen, arguments, "resume", "Resume hint delivery", "/v1/hints/resume",
             "hint delivery is resumed");
  CLI::App& sync = add_command(
      group, "sync", "Wait until a node has received all writes that are now pending for it",
      "  ouro hints sync n3 --timeout 1m\n  ouro hints sync --region us");
  CLI::Option* const node = sync.add_option("NODE", arguments->target);
  sync.add_option("--region", arguments->region,
                  "Wait until this region has the writes that the other regions have now")
      ->excludes(node);
  sync.add_flag("--quorum", arguments->quorum,
                "Ignore unreachable nodes if they are fewer than a write quorum in every arc");
  add_reach(sync, arguments->reach);
  on_chosen(sync, chosen, [arguments] { return sync_hints(*arguments); });
}

void add_repair(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(app, "repair", "Show and control anti-entropy repair",
                                "  ouro repair status\n"
                                "  ouro repair run         repair all arcs now");
  group.require_subcommand(1);
  const auto arguments = std::make_shared<Arguments>();
  CLI::App& status =
      add_command(group, "status", "Show anti-entropy progress and differences between replicas",
                  "  ouro repair status");
  add_reach(status, arguments->reach);
  on_chosen(status, chosen, [arguments] {
    return ask_and_print(arguments->reach, {"GET", "/v1/anti-entropy"}, repair_text);
  });
  const std::string path = "/v1/anti-entropy";
  add_switch(group, chosen, arguments, "run", "Run anti-entropy on all arcs now", path + "/run",
             "anti-entropy started on all arcs; ouro repair status shows the progress");
  add_switch(group, chosen, arguments, "pause", "Pause anti-entropy", path + "/pause",
             "anti-entropy is paused; to continue, run ouro repair resume");
  add_switch(group, chosen, arguments, "resume", "Resume anti-entropy", path + "/resume",
             "anti-entropy is resumed");
}

}  // namespace

void add_operations(CLI::App& app, Chosen& chosen) {
  add_hints(app, chosen);
  add_repair(app, chosen);
  const auto reach = std::make_shared<Reach>();
  CLI::App& transfers =
      add_command(app, "transfers", "Show arc transfers between nodes", "  ouro transfers");
  add_reach(transfers, *reach);
  on_chosen(transfers, chosen, [reach] { return show_transfers(*reach); });
}

}  // namespace ouro::cli
