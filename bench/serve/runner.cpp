#include "bench/serve/runner.hpp"

#include "client/load/load.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <utility>

namespace ouro::bench {
namespace {

using client::KeyChoice;
using client::Mix;

bool wanted(const std::vector<std::string>& names, const std::string& name) {
  return names.empty() || std::ranges::find(names, name) != names.end();
}

std::chrono::nanoseconds seconds(double count) {
  return std::chrono::nanoseconds(static_cast<std::int64_t>(count * 1e9));
}

Figures figures_of(const client::LoadResult& result, double cpu_seconds) {
  const HistogramCounts all = result.all();
  const auto operations = static_cast<double>(std::max<std::uint64_t>(all.total(), 1));
  const auto us = [&all](double share) { return static_cast<double>(all.percentile(share)) / 1e3; };
  return {{"ops_per_s", static_cast<double>(all.total()) / result.seconds},
          {"p50_us", us(0.5)},
          {"p99_us", us(0.99)},
          {"p999_us", us(0.999)},
          {"cpu_us", cpu_seconds * 1e6 / operations},
          {"failed", static_cast<double>(result.failed + result.lost)}};
}

/// One server that is up, for one round.
class Trial {
 public:
  Trial(const Settings& settings, const Server& server, const Running& running)
      : settings_(settings), server_(server), running_(running) {}

  bool load() const {
    std::uint64_t key = 0;
    const auto next = [&]() -> std::optional<client::Operation> {
      if (key == settings_.keys) return std::nullopt;
      return client::Operation{client::Action::insert, key++, 0};
    };
    constexpr double longest = 300;
    const auto loaded = run({std::string(value_bytes, 'v'), 1}, next, 0, longest);
    return loaded && loaded->failed == 0 && key == settings_.keys;
  }

  std::optional<Figures> measure(const Asked& asked, std::uint64_t seed) const {
    client::Workload workload(asked.mix, settings_.keys, seed);
    const auto next = [&]() -> std::optional<client::Operation> { return workload.next(); };
    // Where one operation is many there must be time for more than one of each client.
    const double time = settings_.seconds * (asked.batch > 1 || asked.mix.scan > 0 ? 2 : 1);
    const double before = cpu();
    const auto result = run({std::string(value_bytes, 'w'), asked.batch}, next, time / 5, time);
    if (!result) return std::nullopt;
    // What warming up took is in the difference, so it is taken out by its share of the time.
    constexpr double counted = 5.0 / 6;
    return figures_of(*result, (cpu() - before) * counted);
  }

 private:
  double cpu() const {
    double seconds = 0;
    for (const Process& process : running_.processes) seconds += cpu_seconds_of(process.pid());
    return seconds;
  }

  std::optional<client::LoadResult> run(Form form, const client::OperationSource& next,
                                        double warm_up, double duration) const {
    client::LoadOptions options;
    options.nodes = running_.nodes;
    options.credentials = running_.credentials;
    form.token = running_.credentials.token;
    options.connections = settings_.connections;
    options.warm_up = seconds(warm_up);
    options.duration = seconds(duration);
    auto result = client::run_load(options, server_.sessions(form), next);
    if (result) return std::move(*result);
    std::fprintf(stderr, "%s: %s\n", server_.name.c_str(), result.error().message.c_str());
    return std::nullopt;
  }

  const Settings& settings_;
  const Server& server_;
  const Running& running_;
};

bool suits(const Server& server, const Asked& asked) {
  if (!server.writes) return asked.mix.read == 100;
  return asked.mix.scan == 0 || server.scans;
}

Figures medians(const std::vector<Figures>& rounds) {
  Figures all;
  for (const auto& [name, unused] : rounds.front()) {
    std::vector<double> values;
    for (const Figures& round : rounds) values.push_back(round.at(name));
    std::ranges::sort(values);
    all[name] = values[values.size() / 2];
  }
  return all;
}

}  // namespace

const std::vector<Asked>& workloads() {
  static const std::vector<Asked> all{
      {"get", "GET", "One key, any of them", Mix{.keys = KeyChoice::uniform}},
      {"put", "PUT", "One key, any of them",
       Mix{.read = 0, .update = 100, .keys = KeyChoice::uniform}},
      {"mixed", "95 GETs to 5 PUTs", "A few keys are hot (zipfian)", Mix{.read = 95, .update = 5}},
      {"batch", "Batches", "100 PUTs in one request, which counts as one",
       Mix{.read = 0, .update = 100, .keys = KeyChoice::uniform}, 100},
      {"scan", "Scans", "Up to 100 keys from one on, in order, with their values",
       Mix{.read = 0, .scan = 100, .keys = KeyChoice::uniform}}};
  return all;
}

Results run_all(const Settings& settings, const std::vector<Server>& servers,
                const std::string& directory) {
  std::map<std::string, std::map<std::string, std::vector<Figures>>> found;
  for (unsigned round = 0; round < settings.rounds; ++round) {
    for (const Server& server : servers) {
      if (!wanted(settings.servers, server.name)) continue;
      if (server.is_variant && settings.servers.empty()) continue;
      const std::string place = directory + "/" + server.name;
      std::filesystem::create_directories(place);
      const std::optional<Running> running = server.start(place);
      if (!running) {
        std::fprintf(stderr, "%s did not come up\n%s", server.name.c_str(),
                     output_of("tail -n 5 '" + place + "/log'").c_str());
        continue;
      }
      const Trial trial(settings, server, *running);
      if (server.writes && !trial.load()) {
        std::fprintf(stderr, "%s: the keys could not be loaded\n", server.name.c_str());
        continue;
      }
      for (const Asked& asked : workloads()) {
        if (!suits(server, asked) || !wanted(settings.workloads, asked.name)) continue;
        const auto figures = trial.measure(asked, round + 1);
        if (!figures) continue;
        std::fprintf(stderr, "round %u, %s, %s: %.0f/s\n", round + 1, asked.name,
                     server.name.c_str(), figures->at("ops_per_s"));
        found[asked.name][server.name].push_back(*figures);
      }
    }
    for (const Server& server : servers) std::filesystem::remove_all(directory + "/" + server.name);
  }
  Results results;
  for (const auto& [workload, by_server] : found)
    for (const auto& [server, rounds] : by_server) results[workload][server] = medians(rounds);
  return results;
}

}  // namespace ouro::bench
