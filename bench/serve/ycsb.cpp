#include "bench/serve/ycsb.hpp"

#include "bench/serve/core_waits.hpp"
#include "bench/serve/disk.hpp"
#include "bench/serve/replicated_peers.hpp"
#include "bench/serve/routing.hpp"
#include "bench/serve/ycsb_sessions.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

namespace ouro::bench {
namespace {

using client::Action;
using client::LoadResult;
using client::Operation;
using YcsbSamples = std::map<std::string, std::vector<double>>;

/// Those that insert come last, so that the others see the data as it was loaded.
constexpr std::array ycsb_order{"a", "b", "c", "f", "sustained", "d", "e"};
constexpr double settle_seconds_max = 30;

std::chrono::nanoseconds load_time(double count) {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::duration<double>(count));
}

double percentile_us(const HistogramCounts& times, double share) {
  return static_cast<double>(times.percentile(share)) / 1e3;
}

/// Ends `source` so long after its first operation. Unlike LoadOptions::duration, this lets the
/// operations in flight finish.
client::OperationSource for_seconds(double count, client::OperationSource source) {
  using Steady = std::chrono::steady_clock;
  return [count, next = std::move(source), end = Steady::time_point::max()]() mutable {
    const Steady::time_point now = Steady::now();
    end = std::min(end, now + load_time(count));
    return now < end ? next() : std::nullopt;
  };
}

/// When the operations of an open loop were due and when they ended, in seconds from the first.
class Timeline {
 public:
  explicit Timeline(double rate) : rate_(rate) {}

  double now() const { return std::chrono::duration<double>(Steady::now() - began_).count(); }

  void start(const Operation& operation) {
    if (started_ == 0) began_ = Steady::now();
    due_.emplace(std::pair(operation.action, operation.key),
                 static_cast<double>(started_++) / rate_);
  }

  /// Equal operations are taken to end in order.
  void end(const Operation& operation) {
    const auto oldest = due_.lower_bound({operation.action, operation.key});
    ended_.emplace_back(oldest->second, now());
    due_.erase(oldest);
  }

  std::span<const CoreWaits::Interval> slowest_percent() {
    std::ranges::sort(ended_, {}, [](const auto& each) { return each.second - each.first; });
    return std::span(ended_).last((ended_.size() + 99) / 100);
  }

 private:
  using Steady = std::chrono::steady_clock;

  double rate_;
  Steady::time_point began_;
  std::uint64_t started_ = 0;
  std::multimap<std::pair<Action, std::uint64_t>, double> due_;
  std::vector<CoreWaits::Interval> ended_;
};

/// The workloads of one loaded server. Borrows its arguments.
class YcsbRun {
 public:
  YcsbRun(const Settings& settings, const Server& server, const Running& running,
          YcsbSamples& samples)
      : settings_(settings),
        server_(server),
        running_(running),
        samples_(samples),
        records_(settings.keys) {}

  /// Round 0 warms the caches.
  Status closed_loop(const std::string& letter) {
    const client::Mix mix = *client::mix_named(letter);
    for (unsigned round = 0; round <= settings_.rounds; ++round) {
      // The number of keys decides which are hot, so it stays the same unless the latest are.
      const bool latest = mix.keys == client::KeyChoice::latest;
      client::Workload workload(mix, latest ? records_ : settings_.keys, ++seed_);
      const auto next = [&] { return among_stored(workload.next(), latest); };
      const double time = round == 0 ? settings_.seconds / 2 : settings_.seconds;
      const Result<Figures> figures = measure(options_for(time), for_seconds(time, next));
      if (!figures) return figures.error();
      if (round > 0) report(letter, *figures);
    }
    return {};
  }

  /// Workload A at a fixed rate, until its updates have visited every record twice.
  Status sustained(const std::string& directory) {
    client::Workload workload(*client::mix_named("a"), settings_.keys, ++seed_);
    std::uint64_t updates = 0;
    const std::uint64_t end = 2 * settings_.keys;
    const auto next = [&]() -> std::optional<Operation> {
      if (updates == end) return std::nullopt;
      Operation operation = workload.next();
      if (operation.action == Action::update) operation.key = updates++ % settings_.keys;
      return operation;
    };
    const Result<double> rate = sustained_rate(next);
    if (!rate) return rate.error();
    updates = 0;
    const double scheduled_seconds = 4 * static_cast<double>(settings_.keys) / *rate;
    client::LoadOptions options = options_for(2 * scheduled_seconds);
    options.rate = *rate;
    Timeline timeline(*rate);
    CoreWaits waits(children_of(running_.processes.front().pid()));
    options.answered = [&](const Operation& operation) {
      timeline.end(operation);
      waits.sample(timeline.now());
    };
    LoadResult earlier;
    options.progress = [&](const LoadResult& now) {
      if (now.seconds - earlier.seconds < 0.5) return;  // the first call comes at once
      add("sustained/series", interval(earlier, now, directory));
      const CoreWaits::Interval second(earlier.seconds, now.seconds);
      if (server_.is_ouro())
        add("sustained/series", {{"loop_wait", longest_loop_wait(waits.shares({&second, 1}))}});
      earlier = now;
    };
    Result<Figures> figures = measure(options, [&] {
      const std::optional<Operation> operation = next();
      if (operation) timeline.start(*operation);
      return operation;
    });
    if (!figures) return figures.error();
    (*figures)["rate"] = *rate;
    (*figures)["failed"] += static_cast<double>(end - updates);
    report("sustained", *figures);
    const CoreWaits::Interval whole(0, earlier.seconds);
    if (server_.is_ouro() && earlier.seconds > 0)
      report_waits(waits.shares({&whole, 1}), waits.shares(timeline.slowest_percent()));
    return {};
  }

 private:
  /// Numbers the inserts. Like YCSB, counts "latest" back from the last of them that has ended
  /// together with all before it.
  Operation among_stored(Operation operation, bool latest) {
    if (operation.action == Action::insert) {
      operation.key = records_++;
      inserting_.insert(operation.key);
    } else if (latest && !inserting_.empty()) {
      operation.key -= std::min(operation.key, records_ - *inserting_.begin());
    }
    return operation;
  }

  /// The peak is the mean rate of all of `next` in a closed loop. A shorter run would end before
  /// the merges that it causes.
  Result<double> sustained_rate(const client::OperationSource& next) {
    constexpr double share_of_peak = 0.7;
    constexpr double slowest_rate = 500;
    if (settings_.rate > 0) return settings_.rate;
    const double time = 4 * static_cast<double>(settings_.keys) / slowest_rate;
    const Result<Figures> peak = measure(options_for(time), for_seconds(time, next));
    if (!peak) return peak.error();
    report("peak", *peak);
    return share_of_peak * peak->at("ops_per_s");
  }

  Figures interval(const LoadResult& earlier, const LoadResult& now,
                   const std::string& directory) const {
    constexpr std::size_t replicas = 3;
    const HistogramCounts times = now.all().since(earlier.all());
    const auto served = static_cast<double>(times.total() - (now.failed - earlier.failed));
    const auto live = static_cast<double>(replicas * records_ * ycsb_record_bytes());
    return {{"seconds", now.seconds},
            {"ops_per_s", served / (now.seconds - earlier.seconds)},
            {"p99_us", percentile_us(times, 0.99)},
            {"disk_ratio", allocated_bytes(directory) / live}};
  }

  client::LoadOptions options_for(double time) {
    client::LoadOptions options;
    options.nodes = running_.nodes;
    options.connections = settings_.connections;
    options.duration = load_time(time + settle_seconds_max);
    options.answered = [this](const Operation& operation) {
      if (operation.action == Action::insert) inserting_.erase(operation.key);
    };
    return options;
  }

  Status add_routes(client::LoadOptions& options) const {
    if (!server_.is_ouro()) return {};
    const auto route = fetch_routes(running_);
    if (!route) return Error{ErrorCode::not_found, "it serves no routing table"};
    // The only leader gets all connections, as MongoDB's primary does.
    if (server_.name == "strong" && settings_.shards == 1)
      options.nodes = {running_.nodes.at(route({Action::update, 0, 0}))};
    else
      options.route = [route](const Operation& each) {
        return route({each.action, hashed_record(each.key), each.length});
      };
    return {};
  }

  /// The CPU time includes the work that the server defers, such as compaction.
  Result<Figures> measure(client::LoadOptions options, const client::OperationSource& next) const {
    if (const Status routed = add_routes(options); !routed) return routed.error();
    std::uint64_t started = 0;
    const double before = running_.cpu_seconds();
    const Result<LoadResult> result = client::run_load(options, server_.sessions({}), [&] {
      const std::optional<Operation> operation = next();
      if (operation) ++started;
      return operation;
    });
    if (!result) return result.error();
    for (const auto& [status, count] : result->refusals)
      std::fprintf(stderr, "%s failed with status %u\n", std::to_string(count).c_str(), status);
    const std::uint64_t served = result->operations() - result->failed;
    if (served == 0) return Error{ErrorCode::io, "no operation succeeded"};
    running_.await_idle(settle_seconds_max);
    Figures figures = figures_of(*result, running_.cpu_seconds() - before);
    figures["failed"] = static_cast<double>(started - served);
    figures["longest_update_us"] =
        percentile_us(result->latency[static_cast<std::size_t>(Action::update)], 1);
    figures["peak_mib"] = running_.peak_mib();
    return figures;
  }

  void add(const std::string& workload, const Figures& figures) {
    const std::string prefix = server_.name + "/" + workload + "/";
    for (const auto& [name, value] : figures) samples_[prefix + name].push_back(value);
  }

  void report(const std::string& workload, const Figures& figures) {
    std::fprintf(stderr, "%s, %s: %.0f/s, %.0f us of CPU each, p99 %.0f ms, %.0f failed\n",
                 server_.name.c_str(), workload.c_str(), figures.at("ops_per_s"),
                 figures.at("cpu_us"), figures.at("p99_us") / 1000, figures.at("failed"));
    add(workload, figures);
  }

  void report_waits(const Figures& whole, const Figures& tail) {
    constexpr double shown_min = 0.05;
    std::fprintf(stderr, "%-28s %10s %12s\n", "share of the time", "whole run", "slowest 1%");
    for (const auto& [name, share] : tail)
      if (std::max(share, whole.at(name)) >= shown_min || name.starts_with("machine/"))
        std::fprintf(stderr, "%-28s %10.2f %12.2f\n", name.c_str(), whole.at(name), share);
    add("sustained/whole", whole);
    add("sustained/tail", tail);
    add("sustained/tail", {{"loop_wait", longest_loop_wait(tail)}});
  }

  const Settings& settings_;
  const Server& server_;
  const Running& running_;
  YcsbSamples& samples_;
  std::uint64_t records_;
  std::set<std::uint64_t> inserting_;  // without a response so far
  std::uint64_t seed_ = 0;
};

Result<Server> ycsb_server(const Settings& settings, const std::string& name) {
  Server server;
  if (name == "eventual") {
    server = bucket_server(settings.ouro, settings.memory_mib, "type=document");
  } else if (name == "plain") {
    server = bucket_server(settings.ouro, settings.memory_mib, "conflict=lww");
  } else if (name == "strong") {
    server = bucket_server(settings.ouro, settings.memory_mib,
                           "conflict=strong shards=" + std::to_string(settings.shards));
  } else if (name == "mongodb" || name == "mongodb_16x") {
    // The larger cache shows how much of MongoDB's work is due to the scaled-down one.
    const unsigned cache_mib = settings.memory_mib * (name == "mongodb" ? 1 : 16);
    for (const Server& peer : replicated_peers(cache_mib))
      if (peer.name == "mongodb_3") server = peer;
  }
  if (!server.start) return Error{ErrorCode::not_found, "it is unknown or not on the PATH"};
  server.name = name;
  server.sessions = server.is_ouro() ? ouro_ycsb_sessions : mongo_ycsb_sessions;
  if (name == "plain") server.sessions = plain_ycsb_sessions;
  return server;
}

Status run_ycsb_on(const Settings& settings, const std::string& name, const std::string& place,
                   YcsbSamples& samples) {
  const Result<Server> server = ycsb_server(settings, name);
  if (!server) return server.error();
  const std::optional<Running> running = start_loaded(settings, *server, place);
  if (!running) return Error{ErrorCode::unreachable, "nothing was measured"};
  running->await_idle(settle_seconds_max);
  std::fprintf(stderr, "%s: loaded with %.0f s of CPU\n", name.c_str(), running->cpu_seconds());
  YcsbRun loaded(settings, *server, *running, samples);
  for (const std::string workload : ycsb_order) {
    if (!wanted(settings.workloads, workload)) continue;
    Status done = workload == "sustained" ? loaded.sustained(place) : loaded.closed_loop(workload);
    if (!done) return done;
  }
  return {};
}

}  // namespace

int run_ycsb(const Settings& settings, const std::string& directory) {
  const auto is_known = [](const std::string& name) {
    return std::count(ycsb_order.begin(), ycsb_order.end(), name) > 0;
  };
  if (!std::ranges::all_of(settings.workloads, is_known) || settings.keys % 100 != 0) {
    std::fputs("--ycsb takes the workloads a to f and sustained, and a multiple of 100 keys\n",
               stderr);
    return 1;
  }
  const std::vector<std::string> all{"eventual", "plain", "strong", "mongodb", "mongodb_16x"};
  const std::string place = directory + "/ycsb";
  YcsbSamples samples;
  int code = 0;
  for (const std::string& name : settings.servers.empty() ? all : settings.servers) {
    if (const Status done = run_ycsb_on(settings, name, place, samples); !done) {
      std::fprintf(stderr, "%s: %s\n", name.c_str(), done.error().message.c_str());
      code = 1;
    }
    std::filesystem::remove_all(place);
  }
  std::puts(nlohmann::json(samples).dump().c_str());
  return code;
}

}  // namespace ouro::bench
