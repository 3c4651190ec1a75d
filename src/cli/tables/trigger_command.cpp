// `ouro trigger`: posts the records of a table's stream to an HTTP handler.
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/tables/stream_delivery.hpp"
#include "cli/terminal_text.hpp"
#include "net/os/this_process.hpp"

#include <fmt/format.h>

#include <future>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::chrono::seconds trigger_stop_grace{8};
/// A standby notices a signal only between its requests for the lock.
constexpr std::chrono::seconds standby_wait{1};

struct TriggerArguments {
  Reach reach;
  std::string table, name, url, handler_ca_file;
  std::string bucket{default_table_bucket};
  std::string checkpoint_bucket = "triggers";
  std::string from = "latest";
  unsigned batch_size = 100;
  unsigned concurrency = 64;
  unsigned ttl_seconds = 10;
  unsigned handler_timeout_seconds = 60;
  std::optional<unsigned> retries;
  bool resume = false;
};

int report_trigger_failure(const sdk::Failure& failure, const TriggerArguments& arguments) {
  if (!is_position_lost(failure) && failure.code != "stream_ended" &&
      failure.code != "bad_checkpoint")
    return report_table_failure(failure);
  const std::vector<std::string> options{"--name=" + arguments.name, "--bucket=" + arguments.bucket,
                                         "--checkpoint-bucket=" + arguments.checkpoint_bucket,
                                         "--resume"};
  return report_table_failure(
      failure,
      "the handler may lack changes; to have the next start continue at the oldest undelivered "
      "record that still exists, run: " +
          shell_command(with_operands({"ouro", "trigger"}, {arguments.table}, options)));
}

int resume_trigger(const Trigger& trigger, const sdk::Bucket& checkpoints,
                   std::chrono::seconds ttl) {
  const sdk::Outcome<sdk::Lock> lock =
      sdk::Lock::acquire(checkpoints, trigger.key, {.ttl = ttl, .wait = ttl});
  if (!lock) return report_table_failure(lock.error());
  const sdk::Outcome<void> resumed = resume_at_oldest(trigger, *lock);
  if (!resumed) return report_table_failure(resumed.error());
  say("the position is saved; start the trigger again");
  return done;
}

/// Alternates between standing by and delivering.
int compete_and_deliver(const Trigger& trigger, const sdk::Bucket& checkpoints,
                        const TriggerArguments& arguments, const std::atomic<bool>& stopping) {
  const std::chrono::seconds ttl(arguments.ttl_seconds);
  for (bool standing_by = false; !stopping;) {
    sdk::Outcome<sdk::Lock> lock =
        sdk::Lock::acquire(checkpoints, trigger.key, {.ttl = ttl, .wait = standby_wait});
    if (!lock && lock.error().code == "lock_held") {
      if (!std::exchange(standing_by, true))
        say("standing by: another process runs " + trigger.key);
      continue;
    }
    standing_by = false;
    if (stopping) break;
    const sdk::Outcome<void> outcome =
        lock ? deliver_stream(trigger, *lock, stopping) : sdk::Outcome<void>(lock.error());
    if (lock && !lock->held()) {
      say("warning: the lock was lost; its next holder continues from the checkpoint");
    } else if (!outcome) {
      const sdk::Failure failure = outcome.error();
      if (!is_transient(failure) && failure.code != "lease_not_found")
        return report_trigger_failure(failure, arguments);
      say("warning: cannot start, retrying: " + failure.message);
      pause_for(standby_wait);
    }
  }
  return done;
}

/// The first signal lets the batches in flight complete. A second one ends the process at once.
int run_until_signal(const Trigger& trigger, const sdk::Bucket& checkpoints,
                     const TriggerArguments& arguments) {
  using Clock = std::chrono::steady_clock;
  SignalQueue signals;  // before any thread starts, which inherits the blocked signals
  std::atomic<bool> stopping = false;
  std::future<int> exit_code = std::async(std::launch::async, [&] {
    return compete_and_deliver(trigger, checkpoints, arguments, stopping);
  });
  Clock::time_point deadline = Clock::time_point::max();
  while (exit_code.wait_for(Clock::duration()) != std::future_status::ready) {
    if (signals.wait(std::chrono::milliseconds(50)) == Signal::stop)
      deadline = stopping.exchange(true) ? Clock::now() : Clock::now() + trigger_stop_grace;
    if (Clock::now() < deadline) continue;
    say("warning: requests are still in flight; their records will be delivered again");
    net::end_process(done);
  }
  return exit_code.get();
}

/// The stream of a deleted table stays readable, so a trigger with a checkpoint needs no table.
sdk::Outcome<void> check_trigger_source(const Trigger& trigger, const sdk::Bucket& checkpoints) {
  const sdk::Outcome<std::string> stream = latest_stream_of(trigger);
  if (stream) return {};
  if (stream.error().code != "ResourceNotFoundException") return stream.error();
  const sdk::Outcome<sdk::Entry> checkpoint = checkpoints.get(trigger.key);
  if (!checkpoint) return checkpoint.error();
  if (!checkpoint->exists()) return stream.error();
  return {};
}

int run_trigger(const TriggerArguments& arguments) {
  Result<net::HttpClientRequest> handler =
      arguments.resume ? net::HttpClientRequest() : handler_request(arguments.url);
  if (!handler) return tell_failure(handler.error(), false);
  if (!handler->tls && !arguments.handler_ca_file.empty()) {
    say_error("--handler-ca-file needs an https URL", "");
    return wrong_usage;
  }
  if (handler->tls) handler->tls->ca_file = arguments.handler_ca_file;
  handler->timeout = std::chrono::seconds(arguments.handler_timeout_seconds);

  const Result<Connection> connection = connect(arguments.reach.nodes, arguments.reach.connection);
  if (!connection) return tell_failure(connection.error(), false);
  const std::chrono::milliseconds timeout(arguments.reach.timeout_ms);
  const sdk::Outcome<sdk::Client> client = sdk::Client::open(library_options(*connection, timeout));
  if (!client) return report_table_failure(client.error());
  const std::string key =
      fmt::format("{}/{}/{}", arguments.bucket, arguments.table, arguments.name);
  const Trigger trigger{
      .route = {TableClient(*connection, arguments.bucket, timeout), *handler, arguments.batch_size,
                std::make_unique<sdk::Limiter>(arguments.concurrency), arguments.retries,
                key + "/dead/"},
      .table = arguments.table,
      .key = key,
      .from_oldest = arguments.from == "oldest"};
  if (arguments.resume)
    return resume_trigger(trigger, client->bucket(arguments.checkpoint_bucket),
                          std::chrono::seconds(arguments.ttl_seconds));
  const sdk::Outcome<void> source =
      check_trigger_source(trigger, client->bucket(arguments.checkpoint_bucket));
  if (!source) return report_table_failure(source.error());
  const sdk::Outcome<sdk::Bucket> checkpoints =
      client->create_bucket(arguments.checkpoint_bucket, {{"conflict", std::string("strong")}});
  if (!checkpoints)
    return report_table_failure(checkpoints.error(), "--checkpoint-bucket must be a strong bucket");
  return run_until_signal(trigger, *checkpoints, arguments);
}

std::string check_trigger_name(const std::string& name) {
  constexpr const char* allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  const bool valid =
      !name.empty() && name.size() <= 64 && name.find_first_not_of(allowed) == name.npos;
  return valid ? "" : "must be 1 to 64 letters, digits, '.', '_' and '-'";
}

}  // namespace

void add_trigger(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<TriggerArguments>();
  CLI::App& command =
      add_command(app, "trigger", "Post the stream of a DynamoDB table to an HTTP handler",
                  "  ouro trigger orders --name mirror --url http://localhost:9000/ --from oldest\n"
                  "A second process with the same table and name stands by.");
  command.add_option("TABLE", arguments->table, "A table with a stream")->required();
  command.add_option("--name", arguments->name, "Name under which the position is saved")
      ->check(check_trigger_name)
      ->required();
  command.add_option("--url", arguments->url, "Handler that receives AWS Lambda's event")
      ->type_name("URL");
  command
      .add_flag("--resume", arguments->resume,
                "Instead of --url: move the position past a gap or to the next stream, and exit")
      ->excludes("--url");
  command
      .add_option("--retries", arguments->retries,
                  "Store a failing record as a dead letter after this many retries; default: never")
      ->check(CLI::Range(0, 10'000));
  const auto add = [&command](const char* name, auto& value, const char* help) {
    return command.add_option(name, value, help)->capture_default_str();
  };
  add("--batch", arguments->batch_size, "Maximum number of records in a request")
      ->check(CLI::Range(1, 1000));
  add("--concurrency", arguments->concurrency, "Maximum number of requests in flight")
      ->check(CLI::Range(1, 1000));
  add("--from", arguments->from, "Where to begin if no position is saved")
      ->check(CLI::IsMember({"latest", "oldest"}));
  add("--bucket", arguments->bucket, "Bucket of the table");
  add("--checkpoint-bucket", arguments->checkpoint_bucket,
      "Strong bucket for the lock and the position; created if missing");
  add("--ttl", arguments->ttl_seconds, "Seconds until a standby replaces a dead process")
      ->check(CLI::Range(1, 3600));
  add("--handler-timeout", arguments->handler_timeout_seconds, "Seconds to wait for the handler")
      ->check(CLI::Range(1, 900));
  command
      .add_option("--handler-ca-file", arguments->handler_ca_file,
                  "Trust only the CAs in this file for the handler")
      ->type_name("FILE")
      ->check(CLI::ExistingFile);
  add_nodes(command, arguments->reach);
  on_chosen(command, chosen, arguments, run_trigger);
}

}  // namespace ouro::cli
