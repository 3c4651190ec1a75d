// `ouro watch`: what changes, as it happens.
#include "cli/commands/command_set.hpp"
#include "cli/commands/scans.hpp"
#include "cli/commands/watch_failover.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <utility>

namespace ouro::cli {
namespace {

using namespace std::chrono_literals;

/// Bounds the time that it takes to notice a node that hangs.
constexpr unsigned wait_ms = 10'000;
/// An idle poll reports `resolved` only at its end.
constexpr unsigned marks_wait_ms = 1'000;
/// What a node may need to start and finish a poll, besides the wait.
constexpr unsigned poll_overhead_ms = 3'000;
constexpr std::chrono::milliseconds try_again = 500ms;
/// Rounds in a row in which every node failed.
constexpr int failed_rounds_max = 20;
constexpr unsigned not_modified = 304;

struct WatchArguments {
  Reach reach;
  std::string bucket, prefix, since = "now";
  bool values = false, old = false, marks = false;
};

std::string target_of(const WatchArguments& arguments, const std::string& cursor) {
  // "now" is turned into a cursor at once: a poll that failed later would lose the changes since.
  unsigned wait = arguments.marks ? marks_wait_ms : wait_ms;
  if (cursor == "now" || cursor.empty()) wait = 1;
  std::string target = "/v1/watch/" + percent_encode(arguments.bucket, false) +
                       "?feed=longpoll&timeout=" + std::to_string(wait) +
                       "&since=" + percent_encode(cursor, false);
  if (!arguments.prefix.empty()) target += "&prefix=" + percent_encode(arguments.prefix, false);
  if (arguments.values) target += "&values=1";
  if (arguments.old) target += "&old=1";
  if (arguments.marks) target += "&marks=1";
  return target;
}

void print(const Json& event, const WatchArguments& arguments) {
  if (arguments.reach.json) {
    print_data(event.dump() + "\n");
    return;
  }
  if (const std::string name = event.value("event", ""); name == "listed" || name == "resolved") {
    print_data(name +
               (event.contains("time") ? " " + for_standard_output(event.value("time", "")) : "") +
               "\n");
    return;
  }
  std::string line = for_standard_output(listed_key(event));
  const auto append = [&line](const Json& value) {
    line.append("\t").append(for_standard_output(listed_value(value)));
  };
  if (event.contains("member"))
    line.append("\t").append(for_standard_output(event.value("member", "")));
  else if (event.contains("value") || event.contains("value_base64"))
    append(event);
  for (const Json& sibling : event.value("values", Json::array())) append(sibling);
  if (event.contains("old"))
    line.append("\twas ").append(for_standard_output(listed_value(event.at("old"))));
  print_data(fmt::format("{:<7} {}\n", event.value("event", "put"), line));
}

/// A 5xx without a code comes from a proxy whose node is gone.
bool may_succeed_elsewhere(const Result<client::Answer>& answer) {
  return !answer || answer->retryable || answer->code == "wrong_cluster" ||
         (answer->status >= 500 && answer->code.empty());
}

int watch(const WatchArguments& arguments) {
  Result<Connection> connection = connect(arguments.reach.nodes, arguments.reach.connection);
  if (!connection) return tell_failure(connection.error(), false);
  move_hung_nodes_last(*connection);
  WatchFailover nodes(*std::move(connection));
  Reach reach = arguments.reach;
  reach.timeout_ms = wait_ms + poll_overhead_ms;
  std::string cursor = arguments.since;
  for (int failed_rounds = 0;;) {
    nodes.discover();
    const Result<client::Answer> answer = ask(
        nodes.client(), reach, {"GET", target_of(arguments, cursor), {}, {nodes.cluster_header()}});
    const bool quiet = answer && answer->status == not_modified;
    if (!quiet && (!answer || !answer->ok())) {
      if (!may_succeed_elsewhere(answer)) return tell_failure(answer, false);
      if (!nodes.advance()) continue;
      if (++failed_rounds > failed_rounds_max) return tell_failure(answer, false);
      pause_for(try_again);
      continue;
    }
    failed_rounds = 0;
    nodes.adopt_cluster(*answer);
    if (quiet) continue;
    const Json changes = Json::parse(answer->body, nullptr, false);
    if (!changes.is_object())
      return tell_failure(Error{ErrorCode::corruption, "cannot parse the node's response"}, false);
    if (changes.value("resync", false))
      say("some changes are no longer available: resynchronize with ouro scan");
    for (const Json& event : changes.value("events", Json::array())) print(event, arguments);
    std::fflush(stdout);
    cursor = changes.value("cursor", cursor);
  }
}

}  // namespace

void add_watch(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<WatchArguments>();
  CLI::App& command = add_command(
      app, "watch", "Follow the changes of a bucket that has watch=true or history",
      "  ouro bucket set orders watch=true\n  ouro watch orders --prefix 2026/ --values\n"
      "  ouro watch ledger --since 2027-01-05T14:00:00Z --values --old");
  command.add_option("BUCKET", arguments->bucket)->required();
  command.add_option("--prefix", arguments->prefix, "Only keys with this prefix");
  command
      .add_option(
          "--since", arguments->since,
          "Starting point: now, 0 (existing keys first), a cursor, or in a strong bucket a time")
      ->capture_default_str();
  command.add_flag("--values", arguments->values,
                   "Print the value, or each sibling, after the key and a tab");
  command.add_flag("--old", arguments->old,
                   "Also print the value that was replaced; needs old_values=true");
  command.add_flag("--marks", arguments->marks, "Also print the events listed and resolved");
  add_node(command, arguments->reach);
  command.add_flag("--json", arguments->reach.json, "Print one JSON object per change");
  on_chosen(command, chosen, [arguments] { return watch(*arguments); });
}

}  // namespace ouro::cli
