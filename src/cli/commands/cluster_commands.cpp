#include "cli/commands/cluster_commands.hpp"

#include "cli/commands/cluster_lost.hpp"
#include "cli/commands/cluster_report.hpp"
#include "cli/commands/curl_line.hpp"
#include "cli/commands/key_commands.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/progress.hpp"
#include "cli/report.hpp"
#include "client/client.hpp"

#include <nlohmann/json.hpp>

#include <cstdio>
#include <utility>

namespace ouro::cli {
namespace {

using Json = nlohmann::ordered_json;
using What = ClusterCommand::What;
using namespace std::chrono_literals;

constexpr std::chrono::milliseconds timeout = 12s;
constexpr std::chrono::milliseconds plan_timeout = 62s;
constexpr std::chrono::milliseconds follow_interval = 250ms;
/// A node that is asked may end in the middle of a change; another is found, or it comes back.
constexpr int follow_failures_max = 40;

Json stage_body(const ClusterCommand& command) {
  switch (command.what) {
    case What::leave:
      return {{"action", "leave"}, {"node", command.node}};
    case What::replace:
      return {{"action", "replace"}, {"node", command.node}, {"with", command.with}};
    case What::weight:
      return {{"action", "weight"}, {"node", command.node}, {"weight", command.weight}};
    case What::zone:
      return {{"action", "zone"}, {"node", command.node}, {"zone", command.zone}};
    case What::unstage:
      return {{"action", "unstage"}, {"node", command.node}};
    case What::feature_level:
      return {{"action", "feature_level"}, {"level", command.level}};
    default:
      return {{"action", "lost"},
              {"nodes", command.names},
              {"accept_data_loss", command.accept_data_loss}};
  }
}

std::string hint_for(const client::Answer& answer) {
  if (answer.indeterminate) return "the outcome is unknown: check ouro cluster status";
  if (answer.code == "stale") return "review the current plan with ouro cluster plan";
  if (answer.code == "busy") return "check the running change with ouro cluster status";
  if (answer.code == "no_leader") return "check the nodes with ouro cluster status, then retry";
  return access_hint(answer);
}

int fail(const Result<client::Answer>& answer, bool writes) {
  const int code = exit_code_of(answer, writes);
  if (!answer)
    say_error(answer.error().message, code == indeterminate
                                          ? "the outcome is unknown: check ouro cluster status"
                                          : access_hint(answer));
  else
    say_error(
        answer->detail.empty() ? "the node returned an error without details" : answer->detail,
        hint_for(*answer));
  return code;
}

int print(const Result<std::string>& text) {
  if (!text) {
    say_error(text.error().message, "");
    return failed;
  }
  print_text(*text);
  std::fflush(stdout);
  return done;
}

Result<client::Answer> ask(client::Client& client, const ClusterRequest& request,
                           std::chrono::milliseconds time) {
  const Waiting waiting("waiting for " + request.target);
  if (!request.posts()) return client.fetch(request.target, time);
  return client.post(request.target, request.body, time);
}

/// What a running change waits for besides time. Nothing where nobody can tell: the rest of the
/// status is not worth less for that.
std::string obstacles(client::Client& client) {
  const Result<client::Answer> answer = client.fetch("/v1/transfers/incoming", timeout);
  if (!answer || !answer->ok()) return "";
  const Result<std::string> text = obstacles_text(answer->body);
  return text ? *text : "";
}

/// Adds the members' versions to the cluster document. The status is still shown without them if
/// the overview is unavailable.
std::string status_with_versions(client::Client& client, const std::string& status) {
  const Result<client::Answer> overview = client.fetch("/v1/overview", timeout);
  if (!overview || !overview->ok()) return status;
  const Result<std::string> merged = with_versions(status, overview->body);
  return merged ? *merged : status;
}

/// Prints each new state of the running change until there is none.
int follow(client::Client& client, bool json) {
  std::string last;
  for (int failures = 0;;) {
    const Result<client::Answer> answer = client.fetch("/v1/cluster", timeout);
    if (!answer || !answer->ok()) {
      if (++failures > follow_failures_max) return fail(answer, false);
      pause_for(follow_interval);
      continue;
    }
    failures = 0;
    const Result<ChangeProgress> progress = change_progress(answer->body);
    if (!progress) return print(progress.error());
    std::string now = progress->line + "\n";
    if (progress->runs && !json) now += obstacles(client);
    if (now != last) print_text(json ? answer->body : now);
    last = std::move(now);
    std::fflush(stdout);
    if (!progress->runs) return done;
    pause_for(follow_interval);
  }
}

Result<std::string> text_of(const ClusterCommand& command, const std::string& body) {
  if (command.json) return body;
  switch (command.what) {
    case What::status:
      return cluster_text(body);
    case What::join:
      return joiners_text(body);
    case What::plan:
      return plan_text(body);
    default:
      return applied_text(body);
  }
}

/// Shows what would be done and asks, where there is somebody to ask.
std::optional<int> refused_to_commit(const ClusterCommand& command, client::Client& client) {
  if (command.yes) return std::nullopt;
  if (!is_terminal(standard_input)) {
    say_error("confirmation required, but standard input is not a terminal; nothing was changed",
              "pass --yes to confirm; ouro cluster plan shows the plan");
    return wrong_usage;
  }
  const Result<client::Answer> plan = client.post("/v1/cluster/plan", "{}", plan_timeout);
  if (!plan || !plan->ok()) return fail(plan, false);
  const Result<std::string> text = plan_text(plan->body);
  if (!text) return print(text);
  say_lines(*text);
  if (agreed("Commit this plan?")) return std::nullopt;
  say("nothing was changed");
  return failed;
}

/// Asks for the number first, so that a repeated command does not double twice.
int double_arcs(const ClusterCommand& command, client::Client& client) {
  ClusterCommand look = command;
  look.dry_run = true;
  const Result<client::Answer> before = ask(client, request_of(look), timeout);
  if (!before || !before->ok()) return fail(before, false);
  if (command.dry_run) return print(command.json ? before->body : doubling_text(before->body));
  const Result<std::string> text = doubling_text(before->body);
  if (!text) return print(text);
  if (!command.json) say_lines(*text);
  if (!command.yes && !is_terminal(standard_input)) {
    say_error("confirmation required, but standard input is not a terminal; nothing was changed",
              "pass --yes to confirm");
    return wrong_usage;
  }
  if (!command.yes && !agreed("Double the number of arcs?")) return failed;
  ClusterCommand exactly = command;
  exactly.arcs = Json::parse(before->body).at("arcs_after").get<std::uint32_t>();
  const Result<client::Answer> doubled = ask(client, request_of(exactly), timeout);
  if (!doubled || !doubled->ok()) return fail(doubled, true);
  return print(command.json ? doubled->body : applied_text(doubled->body));
}

std::string next_step(What what) {
  switch (what) {
    case What::lost:
      return "to move their arcs, run ouro cluster leave or replace, then plan and commit; remove "
             "a node that was still joining with ouro cluster unstage";
    case What::unstage:
      return "ouro cluster status lists the remaining staged changes";
    case What::commit:
    case What::abort:
      return "to follow the progress: ouro cluster status -f";
    default:
      return "no data moves yet; review the change with ouro cluster plan";
  }
}

/// Those that are done when they are answered.
bool is_done_at_once(What what) { return what == What::feature_level; }

bool only_looks(What what) {
  return what == What::status || what == What::join || what == What::plan;
}

int run(const ClusterCommand& command, client::Client& client) {
  if (command.what == What::status && command.follow) return follow(client, command.json);
  if (command.what == What::double_arcs) return double_arcs(command, client);
  if (command.what == What::commit)
    if (const std::optional<int> code = refused_to_commit(command, client)) return *code;
  if (command.what == What::lost && !confirm_lost(command, client)) return failed;
  const bool plans = command.what == What::plan || command.what == What::commit;
  const Result<client::Answer> answer =
      ask(client, request_of(command), plans ? plan_timeout : timeout);
  if (!answer || !answer->ok()) return fail(answer, !only_looks(command.what));
  const std::string body =
      command.what == What::status ? status_with_versions(client, answer->body) : answer->body;
  if (const int code = print(text_of(command, body)); code != done) return code;
  if (command.what == What::status && !command.json)
    if (const auto progress = change_progress(answer->body); progress && progress->runs)
      return print(obstacles(client));
  if (command.what == What::commit && command.follow) return follow(client, command.json);
  const bool goes_on = !only_looks(command.what) && !is_done_at_once(command.what);
  if (goes_on && !command.json) say("hint: " + next_step(command.what));
  return done;
}

}  // namespace

ClusterRequest request_of(const ClusterCommand& command) {
  switch (command.what) {
    case What::status:
    case What::join:
      return {"/v1/cluster", ""};
    case What::plan:
      return {"/v1/cluster/plan", "{}"};
    case What::commit:
      return {"/v1/cluster/commit", Json{{"plan", command.plan}}.dump()};
    case What::abort: {
      Json body = Json::object();
      if (command.change) body["change"] = *command.change;
      return {"/v1/cluster/abort", body.dump()};
    }
    case What::double_arcs: {
      Json body = Json::object();
      if (command.arcs) body["arcs"] = *command.arcs;
      if (command.dry_run) body["dry_run"] = true;
      return {"/v1/cluster/double", body.dump()};
    }
    default:
      return {"/v1/cluster/stage", stage_body(command).dump()};
  }
}

int print_curl_line(const ClusterRequest& request, const Connection& connection) {
  if (!request.posts()) return print_curl_line(Request{"GET", request.target}, connection);
  return print_curl_line(
      Request{"POST", request.target, request.body, {{"Content-Type", "application/json"}}},
      connection);
}

int run_cluster_command(const ClusterCommand& command) {
  const Result<Connection> connection = connect(command.nodes, command.connection);
  if (!connection) {
    say_error(connection.error().message, "");
    return wrong_usage;
  }
  if (command.curl) return print_curl_line(request_of(command), *connection);
  client::Client client(connection->nodes, connection->credentials);
  return run(command, client);
}

}  // namespace ouro::cli
