#include "cli/commands/strong_commands.hpp"

#include "api/strong/request_json.hpp"
#include "cli/exit_code.hpp"
#include "cli/lock/locked_run.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"
#include "net/os/this_process.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>

namespace ouro::cli {
namespace {

struct StrongArguments {
  Reach reach;
  std::string bucket, lease, idempotency_key;
  std::uint64_t ttl_seconds = 0;  // of a lease
  bool accept_data_loss = false;
};

/// "/v1/AREA/BUCKET" + `rest`, with the timeout as the first parameter.
std::string strong_path(const StrongArguments& arguments, const char* area,
                        const std::string& rest = "") {
  return fmt::format("/v1/{}/{}{}?timeout={}", area, percent_encode(arguments.bucket, false), rest,
                     std::min(arguments.reach.timeout_ms, 60'000U));
}

Request with_idempotency_key(Request request, const StrongArguments& arguments) {
  request.takes_idempotency_key = true;
  if (!arguments.idempotency_key.empty())
    request.fields.emplace_back("Idempotency-Key", arguments.idempotency_key);
  return request;
}

int send_txn(const StrongArguments& arguments) {
  Result<std::string> body = net::read_standard_input(api::txn_body_max);
  if (!body) return tell_failure(body.error(), false);
  const Request request{"POST",
                        strong_path(arguments, "txn"),
                        *std::move(body),
                        {{"Content-Type", "application/json"}}};
  Reach reach = arguments.reach;
  reach.json = false;  // the output is JSON anyway, and the exit code depends on it
  bool succeeded = true;
  const int code =
      ask_and_print(reach, with_idempotency_key(request, arguments), [&](const Json& result) {
        succeeded = result.at("succeeded").get<bool>();
        return result.dump(-1, ' ', true) + "\n";
      });
  return code == done && !succeeded ? conflict : code;
}

std::string lease_text(const Json& lease) {
  std::vector<std::vector<std::string>> rows{{"LEASE", "TTL", "REMAINING", "LOCKS"}};
  rows.push_back(
      {lease.at("lease"), lease.at("ttl").dump() + " s",
       duration_text(lease.at("remaining_ms").get<double>() / 1000),
       fmt::format("{}", fmt::join(lease.at("locks").get<std::vector<std::string>>(), ","))});
  return aligned(rows);
}

std::string shards_text(const Json& document) {
  const auto cell = [](const Json& value) {
    return value.is_null() ? "-" : value.is_string() ? value.get<std::string>() : value.dump();
  };
  const auto names = [&cell](const Json& list) {
    std::vector<std::string> cells;
    for (const Json& name : list) cells.push_back(cell(name));
    return cells.empty() ? "-" : fmt::format("{}", fmt::join(cells, ","));
  };
  std::vector<std::vector<std::string>> rows{
      {"SHARD", "STATE", "LEADER", "TERM", "VOTERS", "LEARNERS", "SIZE", "PREPARED"}};
  const auto lagging = [](const Json& shard) { return shard.value("lagging", Json::array()); };
  const bool any_lags = std::ranges::any_of(
      document.at("shards"), [&lagging](const Json& shard) { return !lagging(shard).empty(); });
  if (any_lags) rows.back().emplace_back("DOWN OR BEHIND");
  for (const Json& shard : document.at("shards")) {
    const Json& bytes = shard.at("bytes");
    rows.push_back({cell(shard.at("shard")), cell(shard.at("state")), cell(shard.at("leader")),
                    cell(shard.at("term")), names(shard.at("voters")), names(shard.at("learners")),
                    bytes.is_null() ? "-" : size_text(bytes.get<std::uint64_t>()),
                    cell(shard.at("prepared"))});
    if (any_lags) rows.back().push_back(names(lagging(shard)));
  }
  if (!document.contains("growth")) return aligned(rows);
  const Json& growth = document.at("growth");
  const Json& obstacle = growth.at("waiting_for");
  return fmt::format("{}growing to {} shards: this doubling is {}% done{}\n", aligned(rows),
                     cell(growth.at("to")), cell(growth.at("percent")),
                     obstacle.is_null() ? "" : ", and waits for " + cell(obstacle));
}

int send_recover(const StrongArguments& arguments) {
  if (!arguments.accept_data_loss) {
    say_error("a forced recovery can lose acknowledged writes; nothing was changed",
              "pass --accept-data-loss to confirm");
    return wrong_usage;
  }
  const Request request =
      Request::post(strong_path(arguments, "shards", "/recover"), {{"accept_data_loss", true}});
  return ask_and_print(arguments.reach, request, [](const Json& result) {
    return fmt::format("recovered shards: {}\n",
                       fmt::join(result.at("recovered").get<std::vector<unsigned>>(), ", "));
  });
}

CLI::App& add_bucket_command(CLI::App& parent, const char* word, const char* help,
                             const std::string& examples, StrongArguments& arguments) {
  CLI::App& command = add_command(parent, word, help, examples);
  command.add_option("BUCKET", arguments.bucket, "A strong bucket")->required();
  add_reach(command, arguments.reach);
  return command;
}

void add_lease_commands(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<StrongArguments>();
  CLI::App& group = add_command(app, "lease", "Grant, renew, show and revoke leases",
                                "  ouro lease grant jobs 30\n"
                                "  ouro put jobs workers/a up --lease 0000100000000001");
  group.require_subcommand(1);
  CLI::App& grant = add_bucket_command(group, "grant", "Grant a lease and print its ID",
                                       "  ouro lease grant jobs 30", *arguments);
  grant.add_option("TTL", arguments->ttl_seconds, "Seconds, from 1 to 86400")->required();
  on_chosen(grant, chosen, [arguments] {
    const Request request =
        Request::post(strong_path(*arguments, "leases"), {{"ttl", arguments->ttl_seconds}});
    return ask_and_print(arguments->reach, request, [](const Json& lease) {
      return escaped(lease.at("lease").get<std::string>()) + "\n";
    });
  });
  const auto add = [&](const char* word, const char* help, const char* method, Render render) {
    CLI::App& command = add_bucket_command(
        group, word, help, "  ouro lease " + std::string(word) + " jobs 0000100000000001",
        *arguments);
    command.add_option("ID", arguments->lease, "As printed by ouro lease grant")->required();
    on_chosen(command, chosen, [arguments, method, render = std::move(render)] {
      const std::string id = "/" + percent_encode(arguments->lease, false);
      return ask_and_print(arguments->reach, {method, strong_path(*arguments, "leases", id)},
                           render);
    });
  };
  const Render silent = [](const Json&) { return std::string(); };
  add("renew", "Restart a lease's TTL", "PUT", silent);
  add("show", "Show a lease's remaining time and its locks", "GET", lease_text);
  add("revoke", "End a lease, release its locks and delete its keys", "DELETE", silent);
}

void add_lock_command(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<LockArguments>();
  CLI::App& command = add_command(
      app, "lock", "Run a command while holding a lock",
      "  ouro lock jobs nightly -- ./report.sh             wait for the lock\n"
      "  ouro lock jobs nightly --wait 0 -- ./report.sh    exit with 4 if it is held\n"
      "The command gets OURO_FENCE for ouro put --fence. It is ended if the lease is lost.");
  command.add_option("BUCKET", arguments->bucket, "A strong bucket")->required();
  command.add_option("NAME", arguments->name, "Letters, digits, '.', '_', '-', '/' and ':'")
      ->required();
  // The arguments are taken as they are: in a list, CLI11 would split those in brackets.
  command.add_option("PROGRAM")->description("The command and its arguments, after --")->required();
  command.prefix_command();
  const std::map<std::string, unsigned> units{{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86'400}};
  const CLI::AsNumberWithUnit with_unit(units, CLI::AsNumberWithUnit::DEFAULT, "TIME");
  command
      .add_option("--ttl", arguments->ttl_seconds, "TTL of the lease in seconds, or with a unit")
      ->check(CLI::Range(1, 86'400))
      ->transform(with_unit)
      ->capture_default_str();
  command
      .add_option("--wait", arguments->wait_seconds,
                  "Time to wait in the lock's queue, such as 30 or 5m; without limit by default")
      ->transform(with_unit);
  command.add_flag("--command-only", arguments->command_only,
                   "Release the lock when the command exits, and leave its daemons running");
  add_nodes(command, arguments->reach);
  command.callback([&command, &chosen, arguments] {
    arguments->command = command.remaining();
    if (arguments->command.empty() || arguments->command.front() != "--")
      throw CLI::ValidationError("put -- before the command");
    arguments->command.front() = command.get_option("PROGRAM")->results().front();
    chosen.action = [arguments]() -> int { run_with_lock(*arguments); };
  });
}

}  // namespace

void add_strong_commands(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<StrongArguments>();
  CLI::App& txn = add_bucket_command(
      app, "txn", "Run the transaction on standard input and print its result",
      "  ouro txn bank < transfer.json              exits with 4 if a compare fails\n"
      R"(  echo '{"then":[{"op":"delete","prefix":"tmp/"}]}' | ouro txn bank)",
      *arguments);
  on_chosen(txn, chosen, [arguments] { return send_txn(*arguments); });
  txn.add_option("--idempotency-key", arguments->idempotency_key,
                 "A retry with the same key is applied only once");
  add_lease_commands(app, chosen);
  add_lock_command(app, chosen);
}

void add_shard_commands(CLI::App& bucket, Chosen& chosen) {
  const auto arguments = std::make_shared<StrongArguments>();
  CLI::App& shards = add_bucket_command(bucket, "shards", "Show the shards of a strong bucket",
                                        "  ouro bucket shards bank", *arguments);
  on_chosen(shards, chosen, [arguments] {
    return ask_and_print(arguments->reach, {"GET", strong_path(*arguments, "shards")}, shards_text);
  });
  CLI::App& recover = add_bucket_command(
      bucket, "recover", "Restart the shards that have permanently lost a majority",
      "  ouro bucket recover bank --accept-data-loss", *arguments);
  recover.add_flag("--accept-data-loss", arguments->accept_data_loss,
                   "Confirm that acknowledged writes may be lost");
  on_chosen(recover, chosen, [arguments] { return send_recover(*arguments); });
}

}  // namespace ouro::cli
