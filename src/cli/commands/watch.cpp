// `ouro watch`: what changes, as it happens.
#include "cli/commands/command_set.hpp"
#include "cli/commands/scans.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <cstdio>

namespace ouro::cli {
namespace {

using namespace std::chrono_literals;

constexpr unsigned wait_ms = 30'000;
constexpr std::chrono::milliseconds try_again = 500ms;
/// A node may end while it is asked; another is found, or it comes back.
constexpr int failures_max = 20;
constexpr unsigned not_modified = 304;

struct WatchArguments {
  Reach reach;
  std::string bucket, prefix, since = "now";
};

std::string target_of(const WatchArguments& arguments, const std::string& cursor) {
  std::string target = "/v1/watch/" + percent_encode(arguments.bucket, false) +
                       "?feed=longpoll&timeout=" + std::to_string(wait_ms) +
                       "&since=" + percent_encode(cursor, false);
  if (!arguments.prefix.empty()) target += "&prefix=" + percent_encode(arguments.prefix, false);
  return target;
}

void print(const Json& event, const WatchArguments& arguments) {
  if (arguments.reach.json) {
    fmt::print("{}\n", for_standard_output(event.dump()));
    return;
  }
  fmt::print("{:<7} {}\n", event.value("event", "put"), for_standard_output(listed_key(event)));
}

int watch(const WatchArguments& arguments) {
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  Reach reach = arguments.reach;
  reach.timeout_ms = wait_ms;
  std::string cursor = arguments.since;
  for (int failures = 0;;) {
    const Result<client::Answer> answer =
        ask(*client, reach, {"GET", target_of(arguments, cursor)});
    const bool quiet = answer && answer->status == not_modified;
    if (!quiet && (!answer || !answer->ok())) {
      const bool passing = !answer || answer->retryable;
      if (!passing || ++failures > failures_max) return tell_failure(answer, false);
      pause_for(try_again);
      continue;
    }
    failures = 0;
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
  CLI::App& command =
      add_command(app, "watch", "Follow the changes of a bucket that has watch=true",
                  "  ouro bucket set orders watch=true\n  ouro watch orders --prefix 2026/");
  command.add_option("BUCKET", arguments->bucket)->required();
  command.add_option("--prefix", arguments->prefix, "Only keys with this prefix");
  command
      .add_option("--since", arguments->since,
                  "Starting point: now, 0 (existing keys first), or a cursor")
      ->capture_default_str();
  add_node(command, arguments->reach);
  command.add_flag("--json", arguments->reach.json, "Print one JSON object per change");
  on_chosen(command, chosen, [arguments] { return watch(*arguments); });
}

}  // namespace ouro::cli
