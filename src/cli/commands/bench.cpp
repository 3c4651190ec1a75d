// `ouro bench`: how fast does this cluster serve?
#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/progress.hpp"
#include "cli/report.hpp"
#include "client/load/http_session.hpp"
#include "client/load/load.hpp"
#include "client/load/value_text.hpp"
#include "client/load/workload.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <memory>
#include <optional>

namespace ouro::cli {
namespace {

constexpr std::uint64_t seed = 1;
constexpr std::array shares{0.5, 0.95, 0.99, 0.999};
constexpr std::array<const char*, 4> share_names{"p50_us", "p95_us", "p99_us", "p999_us"};

struct BenchArguments {
  Reach reach;
  std::string mix = "b", bucket = "bench", query, compare;
  std::uint64_t keys = 100'000, value_size = 1024;
  std::size_t connections = 64;
  double rate = 0;
  unsigned seconds = 10;
  bool uniform = false, no_load = false;
};

client::LoadOptions options_of(const BenchArguments& arguments, const Connection& connection) {
  client::LoadOptions options;
  options.nodes = connection.nodes;
  options.credentials = connection.credentials;
  options.connections = arguments.connections;
  options.duration = std::chrono::seconds(arguments.seconds);
  options.warm_up = options.duration / 10;
  options.rate = arguments.rate;
  return options;
}

client::SessionMaker sessions_of(const BenchArguments& arguments, const Connection& connection) {
  client::HttpSessionOptions session;
  const std::string url = connection.nodes.front().url();
  session.host = url.substr(url.find("//") + 2);
  session.token = connection.credentials.token;
  session.current_token = connection.credentials.current_token;
  session.bucket = arguments.bucket;
  session.query = arguments.query;
  session.value.resize(arguments.value_size);
  session.renew_value = [text = std::make_shared<client::ValueText>(seed)](std::string& value) {
    text->fill(value);
  };
  return [session] { return std::make_unique<client::HttpSession>(session); };
}

/// Writes every key once.
int fill(const BenchArguments& arguments, const client::LoadOptions& measured,
         const client::SessionMaker& sessions) {
  client::LoadOptions options = measured;
  options.duration = std::chrono::hours(24);
  options.warm_up = {};
  options.rate = 0;
  Progress progress("loading keys", arguments.keys);
  options.progress = [&](const client::LoadResult& so_far) { progress.set(so_far.operations()); };
  std::uint64_t key = 0;
  const auto next = [&]() -> std::optional<client::Operation> {
    if (key == arguments.keys) return std::nullopt;
    return client::Operation{client::Action::insert, key++, 0};
  };
  const auto result = client::run_load(options, sessions, next);
  if (result && result->failed + result->lost == 0) return done;
  say_error(result ? fmt::format("{} of {} keys could not be written",
                                 result->failed + result->lost, arguments.keys)
                   : result.error().message,
            "check the cluster with ouro cluster status");
  return unavailable;
}

Json json_of(const HistogramCounts& times) {
  Json entry{{"count", times.total()}};
  for (std::size_t i = 0; i < shares.size(); ++i)
    entry[share_names[i]] = static_cast<double>(times.percentile(shares[i])) / 1000;
  return entry;
}

Json json_of(const BenchArguments& arguments, const client::LoadResult& result) {
  Json document{{"workload", arguments.mix},
                {"keys", arguments.keys},
                {"value_size", arguments.value_size},
                {"connections", arguments.connections},
                {"rate", arguments.rate},
                {"seconds", result.seconds},
                {"ops_per_s", static_cast<double>(result.operations()) / result.seconds},
                {"failed", result.failed + result.lost},
                {"unfinished", result.unfinished}};
  for (const auto& [status, count] : result.refusals)
    document["refusals"][std::to_string(status)] = count;
  HistogramCounts all;
  for (std::size_t i = 0; i < client::action_count; ++i) {
    const HistogramCounts& times = result.latency[i];
    if (times.total() == 0) continue;
    document["operations"][std::string(name(static_cast<client::Action>(i)))] = json_of(times);
    all += times;
  }
  document["all"] = json_of(all);
  return document;
}

/// " (HTTP 503: 12)"
std::string refusals_of(const Json& document) {
  std::string text;
  const Json refusals = document.value("refusals", Json::object());
  for (const auto& [status, count] : refusals.items())
    text += fmt::format("{}HTTP {}: {}", text.empty() ? " (" : ", ", status,
                        count.get<std::uint64_t>());
  return text.empty() ? text : text + ")";
}

std::string text_of(const Json& document) {
  std::vector<std::vector<std::string>> rows{
      {"OPERATION", "COUNT", "P50 MS", "P95 MS", "P99 MS", "P99.9 MS"}};
  const auto add = [&rows](const std::string& operation, const Json& times) {
    std::vector<std::string> row{operation, std::to_string(times.at("count").get<std::uint64_t>())};
    for (const char* const share : share_names)
      row.push_back(fmt::format("{:.2f}", times.at(share).get<double>() / 1000));
    rows.push_back(std::move(row));
  };
  const Json operations = document.value("operations", Json::object());
  for (const auto& [operation, times] : operations.items()) add(operation, times);
  if (operations.size() > 1) add("all", document.at("all"));
  std::string text =
      fmt::format("{:.0f} operations/s for {:.1f} s, {} failed{}\n\n{}",
                  document.at("ops_per_s").get<double>(), document.at("seconds").get<double>(),
                  document.at("failed").get<std::uint64_t>(), refusals_of(document), aligned(rows));
  if (const auto late = document.at("unfinished").get<std::uint64_t>();
      late > document.at("connections").get<std::uint64_t>())
    text += fmt::format(
        "\n{} scheduled operations did not complete in time: the cluster cannot sustain this "
        "rate\n",
        late);
  return text;
}

/// "1.25x" of an earlier run's figure.
std::string compared(const Json& now, const std::string& file) {
  std::ifstream in(file);
  const Json before = Json::parse(in, nullptr, false);
  if (!before.is_object() || !before.contains("ops_per_s"))
    return file + " is not a result of ouro bench --json\n";
  std::string text =
      fmt::format("\ncompared with {}: {:.2f}x operations/s", file,
                  now.at("ops_per_s").get<double>() / before.at("ops_per_s").get<double>());
  const Json operations = now.value("operations", Json::object());
  for (const auto& [operation, times] : operations.items()) {
    const Json earlier =
        before.value("operations", Json::object()).value(operation, Json::object());
    if (earlier.contains("p99_us"))
      text += fmt::format(", {:.2f}x p99 of {}",
                          times.at("p99_us").get<double>() / earlier.at("p99_us").get<double>(),
                          operation);
  }
  return text + "\n";
}

/// Reads one key, so that wrong credentials give one clear error instead of a run of failures.
int check_access(const BenchArguments& arguments, const Connection& connection) {
  client::Client client(connection.nodes, connection.credentials);
  const Result<client::Answer> answer = client.get(arguments.bucket, client::load_key(0), {});
  const int code = exit_code_of(answer, false);
  const bool only_writes = arguments.mix == "w" && answer && answer->status == 403;
  const bool stops = (code == denied && !only_writes) || code == wrong_usage;
  return stops ? tell_failure(answer, false) : done;
}

int bench(const BenchArguments& arguments) {
  Result<Connection> connection = connect(arguments.reach.nodes, arguments.reach.connection);
  if (!connection) return tell_failure(connection.error(), false);
  std::vector<client::Endpoint>& nodes = connection->nodes;
  for (const std::size_t usable = move_hung_nodes_last(*connection);
       usable > 0 && nodes.size() > usable; nodes.pop_back())
    say("warning: " + nodes.back().url() + " does not respond, and is left out");
  if (const int code = check_access(arguments, *connection); code != done) return code;
  const client::SessionMaker sessions = sessions_of(arguments, *connection);
  client::LoadOptions options = options_of(arguments, *connection);
  if (!arguments.no_load)
    if (const int code = fill(arguments, options, sessions); code != done) return code;
  client::Mix mix = *client::mix_named(arguments.mix);
  if (arguments.uniform) mix.keys = client::KeyChoice::uniform;
  client::Workload workload(mix, arguments.keys, seed);
  const auto next = [&]() -> std::optional<client::Operation> { return workload.next(); };
  Progress progress("measuring (seconds)", arguments.seconds);
  options.progress = [&progress, seconds = std::uint64_t{0}](const client::LoadResult&) mutable {
    progress.set(++seconds);  // it is called every second
  };
  const auto result = client::run_load(options, sessions, next);
  if (!result) {
    say_error(result.error().message, "check the cluster with ouro cluster status");
    return unavailable;
  }
  const Json document = json_of(arguments, *result);
  print_text(arguments.reach.json ? document.dump(2) + "\n" : text_of(document));
  if (!arguments.compare.empty()) prompt(compared(document, arguments.compare));
  return result->failed + result->lost == 0 ? done : failed;
}

}  // namespace

void add_bench(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<BenchArguments>();
  CLI::App& command = add_command(
      app, "bench", "Measure the throughput and latency of a cluster",
      "  ouro bench                                 95% reads, 5% writes, no rate limit\n"
      "  ouro bench --workload a --rate 5000        50% writes, 5000 per second (open loop)\n"
      "  ouro bench --json > before.json; ouro bench --compare before.json");
  command
      .add_option("--workload", arguments->mix,
                  "YCSB workload: a 50% writes, b 5% writes, c reads only, d reads of recent keys, "
                  "e scans, f read-modify-write; w writes only")
      ->check(CLI::IsMember({"a", "b", "c", "d", "e", "f", "w"}))
      ->capture_default_str();
  command
      .add_option(
          "--rate", arguments->rate,
          "Operations per second, with latency measured from the scheduled start; 0 for no limit")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  command.add_option("--connections", arguments->connections)
      ->check(CLI::Range(1, 10000))
      ->capture_default_str();
  command.add_option("--seconds", arguments->seconds)
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  command.add_option("--keys", arguments->keys)->check(CLI::PositiveNumber)->capture_default_str();
  command.add_option("--value-size", arguments->value_size, "Value size in bytes")
      ->check(CLI::Range(0, 8 << 20))
      ->capture_default_str();
  command.add_option("--bucket", arguments->bucket, "Bucket to use; its keys are overwritten")
      ->capture_default_str();
  command.add_option("--query", arguments->query,
                     "Query parameters for each request, such as \"w=3\"");
  command.add_flag("--uniform", arguments->uniform, "Choose keys with a uniform distribution");
  command.add_flag("--no-load", arguments->no_load,
                   "Skip the load phase and use the keys of an earlier run");
  command
      .add_option("--compare", arguments->compare,
                  "Compare with an earlier result saved from --json")
      ->type_name("FILE");
  add_node(command, arguments->reach);
  command.add_flag("--json", arguments->reach.json, "Print the result as one JSON object");
  on_chosen(command, chosen, [arguments] { return bench(*arguments); });
}

}  // namespace ouro::cli
