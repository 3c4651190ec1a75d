#include "tests/node/autopilot_stage.hpp"

#include "base/directory_pin.hpp"
#include "cluster/state/state_check.hpp"
#include "node/autopilot/rejoin.hpp"
#include "node/worker_reports.hpp"
#include "sim/run.hpp"
#include "tests/node/keyed_world.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

namespace ouro::node {

using namespace std::chrono_literals;

namespace {

/// In seconds, behind the one other region.
double region_lag(const DiskProbe& probe) {
  const std::string text(probe.ask("/metrics").body.view());
  const std::size_t line = text.find("\nouro_region_lag_seconds");
  return line == std::string::npos ? 0 : std::stod(text.substr(text.find(' ', line), 32));
}

}  // namespace

AutopilotStage::AutopilotStage(std::uint64_t seed, SimClusterOptions options,
                               std::uint32_t down_after_seconds)
    : random_(seed), cluster_(seed, complete(std::move(options))) {
  await("the founders serve", [this] { return cluster_.serving() == cluster_.nodes(); });
  if (cluster_.has_regions())
    put("/v1/buckets", R"({"defaults":{"regions":"eu:3,us:3","scope":"local"}})");
  put("/v1/buckets/counters", R"({"type":"counter"})");
  put("/v1/buckets/strong",
      R"({"conflict":"strong","shards":2)" +
          std::string(cluster_.has_regions() ? R"(,"regions":"eu:2,us:1"})" : "}"));
  put("/v1/cluster/autopilot", R"({"stable_for_seconds":1,"down_after_seconds":)" +
                                   std::to_string(down_after_seconds) + "}");
}

void AutopilotStage::put(const std::string& path, const std::string& body) {
  const consistency::RestResponse response = insist({"PUT", path, body});
  if (response.status / 100 != 2) throw std::runtime_error(path + ": " + response.body);
  pass(300ms);
  await_members(cluster_.nodes().size());
}

SimClusterOptions AutopilotStage::complete(SimClusterOptions options) {
  options.configure = [this, given = options.configure](NodeId machine, NodeConfig& config) {
    config.autopilot = true;
    config.name = name_of(machine);
    config.zone = zones_.try_emplace(machine, config.zone).first->second;
    if (directories_.contains(machine)) config.directory = directories_.at(machine);
    config.resources = [this, machine] {
      Resources resources;
      constexpr std::uint64_t total = std::uint64_t{1} << 30U;
      resources.disk_total = total;
      resources.disk_free = std::min(total, *cluster_.machine(machine).disk().free_space("/"));
      return resources;
    };
    if (given) given(machine, config);
  };
  options.wrap_world = [this](NodeId machine, World& world) -> World& {
    return *(worlds_[machine] = keyed_world(world, name_of(machine)));
  };
  return options;
}

const std::string& AutopilotStage::name_of(NodeId machine) {
  return names_.try_emplace(machine, "n" + std::to_string(to_integer(machine))).first->second;
}

NodeId AutopilotStage::add_successor(NodeId machine) {
  const NodeId next{to_integer(cluster_.nodes().back()) + 1};
  names_[next] = name_of(machine);
  zones_[next] = zones_.at(machine);
  return cluster_.add(cluster_.region_of(machine));
}

void AutopilotStage::toggle_volume(NodeId machine) {
  cluster_.machine(machine).disk().exchange_directories("/data0", "/hidden");
}

void AutopilotStage::isolate(const std::set<NodeId>& machines) {
  std::set<NodeId> others;
  for (const NodeId machine : cluster_.nodes())
    if (!machines.contains(machine)) others.insert(machine);
  cluster_.network().partition(machines, others);
}

void AutopilotStage::hang_disk(NodeId machine, Duration time) {
  cluster_.machine(machine).lane_timing().stalled_until = cluster_.scheduler().now() + time;
}

void AutopilotStage::block_peer_port(NodeId machine, Duration time, NodeId relay) {
  for (const NodeId other : cluster_.nodes())
    if (other != machine && other != relay) cluster_.network().filter(other, machine, time);
}

const cluster::State& AutopilotStage::state() {
  for (const NodeId at : cluster_.serving())
    if (!newest_ || cluster_.state(at)->epoch > newest_->epoch) newest_ = cluster_.state(at);
  return *newest_;
}

std::optional<cluster::AutopilotReport> AutopilotStage::report() {
  for (const NodeId at : cluster_.serving()) {
    if (!cluster_.running(at)) continue;
    sim::SimWorld& world = cluster_.machine(at).world();
    auto asking = cluster_.node(at).administration().autopilot(world.control().clock().now() + 1s);
    const auto answer = sim::run(cluster_.scheduler(), world.life(), std::move(asking), 10s);
    if (answer && *answer) return **answer;
  }
  return std::nullopt;
}

bool AutopilotStage::refuses(cluster::RefusalReason reason) {
  const std::optional<cluster::AutopilotReport> now = report();
  return now && std::ranges::count(now->refusals, reason, &cluster::AutoRefusal::reason) > 0;
}

std::uint64_t AutopilotStage::count(cluster::AutoAction action) {
  const std::vector<std::uint64_t>& counts = state().autopilot.counts;
  const auto index = static_cast<std::size_t>(action);
  return index < counts.size() ? counts[index] : 0;
}

Result<cluster::Applied> AutopilotStage::command(cluster::CommandBody body) {
  await("a node serves", [this] { return !cluster_.serving().empty(); });
  return cluster_.carry_out(cluster_.serving().front(), std::move(body), 5s);
}

void AutopilotStage::start(NodeId at) {
  try {
    cluster_.start(at);
  } catch (const std::runtime_error&) {
    if (!disk_faults_.contains(at)) throw;
    cluster_.kill(at);
    clear_disk_faults({cluster_, at});
    cluster_.start(at);
  }
}

void AutopilotStage::restart(NodeId at) {
  cluster_.power_loss(at, sim::random_crash_policy(random_));
  start(at);
}

void AutopilotStage::break_disk(NodeId at, DiskFault fault) {
  disk_faults_[at].insert(fault);
  inject_disk_fault({cluster_, at}, fault, random_);
}

bool AutopilotStage::corrupt(NodeId at, Random& random) {
  if (!corrupt_data_file({cluster_, at}, random)) return false;
  corrupted_.insert(at);
  return true;
}

void AutopilotStage::repair_disks() {
  if (disk_faults_.empty()) return;
  for (const auto& [at, faults] : disk_faults_) clear_disk_faults({cluster_, at});
  pass(1s);
  for (const auto& [at, faults] : std::exchange(disk_faults_, {})) {
    if (!cluster_.running(at)) continue;
    const DiskProbe probe{cluster_, at};
    const bool has_failed = faults.contains(DiskFault::io_errors) &&
                            (!cluster_.ready(at) || probe.says("/readyz", "storage failed"));
    if (has_failed || cluster_.failure(at))
      restart(at);
    else if (faults.contains(DiskFault::io_errors))
      may_fail_.insert(at);
  }
}

void AutopilotStage::restart_failed_storage() {
  for (const NodeId at : cluster_.nodes()) {
    if (!may_fail_.contains(at) || !cluster_.ready(at) ||
        !DiskProbe{cluster_, at}.says("/readyz", "storage failed"))
      continue;
    may_fail_.erase(at);
    restart(at);
  }
}

bool AutopilotStage::wait(Duration time, const std::function<bool()>& holds) {
  for (const Instant end = cluster_.clock().now() + time; !holds();) {
    if (cluster_.clock().now() >= end) return false;
    cluster_.scheduler().run_for(250ms);
    for (const NodeId at : cluster_.nodes()) {
      const std::optional<Error> failure = cluster_.failure(at);
      if (!failure || !cluster_.running(at)) continue;
      // A block can become corrupt after the check at startup. The next start repairs it.
      const bool is_corrupt =
          corrupted_.contains(at) && failure->code == ErrorCode::corruption && !cluster_.ready(at);
      const bool is_covered = failure->message.starts_with(directory_replaced("/data0").message);
      if (needs_restart(*failure) || is_covered || is_corrupt || disk_faults_.contains(at))
        restart(at);
    }
  }
  return true;
}

void AutopilotStage::pass(Duration time) {
  wait(time, [] { return false; });
}

void AutopilotStage::await(const std::string& what, const std::function<bool()>& holds) {
  for (int round = 0; round < 10; ++round) {
    if (wait(15s, holds)) return;
    restart_failed_storage();
  }
  std::string text = "timed out waiting until " + what + "; " + cluster_.unsettled();
  const std::vector<std::string> lines = history();
  for (std::size_t i = lines.size() - std::min<std::size_t>(lines.size(), 10); i < lines.size();
       ++i)
    text.append("\n").append(lines[i]);
  for (const NodeId at : cluster_.serving())
    for (const WorkerStatus& worker : worker_statuses(cluster_.machine(at).world()))
      if (worker.state >= WorkerState::waiting)
        text += fmt::format("\n{} {}: {}", name_of(at), worker.name, worker.reason);
  text += "\n" + insist({"GET", "/v1/shards/strong"}).body;
  const std::string status = insist({"GET", "/v1/cluster"}).body;
  text += "\n" + status.substr(0, status.find(R"("audit")"));
  throw std::runtime_error(text);
}

void AutopilotStage::await_members(std::size_t members) {
  await("there are " + std::to_string(members) + " active members", [&] {
    const cluster::State& now = state();
    return now.members.size() == members && !now.change && now.staged.empty() &&
           now.autopilot.out.empty();
  });
}

std::vector<std::string> AutopilotStage::history() {
  std::vector<std::string> lines;
  if (!cluster_.serving().empty())
    for (const cluster::AuditEntry& entry : state().audit)
      lines.push_back("epoch " + std::to_string(entry.epoch) + ": " + entry.what);
  const cluster::AutopilotReport now = report().value_or(cluster::AutopilotReport());
  for (const cluster::AutoRefusal& refusal : now.refusals)
    lines.push_back(refusal_text(refusal, refusal.node));
  for (const cluster::AutoCountdown& countdown : now.waiting)
    lines.push_back("waiting: " + std::string(name(countdown.action)) + " " + countdown.node);
  for (const NodeId at : cluster_.nodes())
    if (const std::optional<Error>& failure = cluster_.failure(at))
      lines.push_back(name_of(at) + " stopped: " + failure->message);
  return lines;
}

consistency::RestResponse AutopilotStage::insist(const consistency::RestRequest& request,
                                                 std::optional<NodeId> machine) {
  consistency::RestResponse response;
  wait(30s, [&] {
    do {
      const std::uint64_t node = machine ? to_integer(*machine) - 1 : random_.next();
      response = sim::run(cluster_.scheduler(), sim::outside, transport_.send(node, request), 1min)
                     .value_or(consistency::RestResponse());
    } while (!response.delivered && !machine && !cluster_.serving().empty());
    return response.status != 0 && response.status < 500;
  });
  return response;
}

// The delete is strict in all regions, so that it finds the write.
Task<void> AutopilotStage::write_key(std::uint64_t node, std::string bucket, std::string terms,
                                     bool removes) {
  ++busy_;
  const std::string path = "/v1/kv/" + bucket + "/k" + std::to_string(++next_key_);
  if (removes && bucket != "strong") terms = "consistency=strict&scope=each";
  const std::string target = path + "?timeout=1000" + (terms.empty() ? "" : "&") + terms;
  const consistency::RestRequest put("PUT", target, path), remove("DELETE", target);
  consistency::RestResponse response = co_await transport_.send(node, put);
  if (response.status / 100 == 2 && removes) response = co_await transport_.send(node, remove);
  if (response.status / 100 == 2) keys_[path] = !removes;
  --busy_;
}

Task<void> AutopilotStage::increment(std::uint64_t node, std::string terms) {
  const std::string path = "/v1/kv/counters/c" + std::to_string(random_.below(12));
  const consistency::RestRequest add(
      "POST", path + "?add=1&timeout=1000" + (terms.empty() ? "" : "&") + terms);
  const consistency::RestResponse response = co_await transport_.send(node, add);
  if (response.delivered) ++counters_[path].most;
  if (response.status / 100 == 2) ++counters_[path].least;
}

Task<void> AutopilotStage::client(Instant end, std::string terms) {
  while (cluster_.clock().now() < end) {
    const std::uint64_t kind = random_.below(4), node = random_.next();
    const std::string bucket = kind == 1 ? "strong" : "values";
    const std::string own_terms = kind != 1 && random_.one_in(2) ? terms : "";
    if (kind == 0)
      co_await increment(node, own_terms);
    else
      co_await write_key(node, bucket, own_terms, random_.one_in(5));
    co_await transport_.delay(300ms);
  }
  --busy_;
}

void AutopilotStage::start_clients(Duration time, const std::string& terms) {
  for (int i = 0; i < 2; ++i, ++busy_)
    sim::spawn(cluster_.scheduler(), sim::outside, client(cluster_.clock().now() + time, terms));
}

std::size_t AutopilotStage::write(NodeId machine, std::size_t count, const std::string& terms) {
  const std::size_t before = keys_.size();
  for (std::size_t i = 0; i < count; ++i)
    sim::spawn(cluster_.scheduler(), sim::outside,
               write_key(to_integer(machine) - 1, "values", terms, false));
  pass(1200ms);
  return keys_.size() - before;
}

std::size_t AutopilotStage::read_from_all(NodeId machine) {
  std::size_t failed = 0;
  for (const auto& [path, exists] : std::map(keys_)) {
    if (!exists || !path.starts_with("/v1/kv/values/")) continue;
    const consistency::RestRequest get("GET", path + "?r=3&pr=3&scope=each&timeout=300");
    const auto response = sim::run(cluster_.scheduler(), sim::outside,
                                   transport_.send(to_integer(machine) - 1, get), 1min);
    if (!response || response->status == 0 || response->status >= 500)
      ++failed;
    else if (response->body != path)
      throw std::runtime_error("a read of all replicas missed " + path + ": " + response->body);
  }
  return failed;
}

void AutopilotStage::verify() {
  await("the clients end", [this] { return busy_ == 0; });
  await("all leftovers are handed over and the replicas agree", [this] {
    const auto has_leftovers = [](const auto& entry) { return !entry.second.leftover.empty(); };
    return std::ranges::none_of(state().members, has_leftovers) && cluster_.whole();
  });
  // Only the lag shows what another region lacks.
  if (cluster_.has_regions()) pass(3s);
  await("the regions catch up", [this] {
    return !cluster_.has_regions() || std::ranges::none_of(cluster_.serving(), [this](NodeId at) {
      return region_lag({cluster_, at}) > 2.5;
    });
  });
  await("all nodes are ready", [this] {
    return std::ranges::all_of(cluster_.serving(), [this](NodeId at) {
      return DiskProbe{cluster_, at}.ask("/readyz").status == 200;
    });
  });
  std::string wrong;
  for (const std::string& problem : problems(state())) wrong.append(problem).append("\n");
  const auto read = [this](const std::string& path) {
    return insist({"GET", path + (path.starts_with("/v1/kv/strong/") ? "" : "?r=1")});
  };
  for (const auto& [path, exists] : keys_)
    if (const auto response = read(path); exists ? response.body != path : response.status != 404)
      wrong.append(path)
          .append(exists ? " is lost: " : " is back: ")
          .append(std::to_string(response.status))
          .append("\n");
  for (const auto& [path, range] : counters_) {
    const consistency::RestResponse response = read(path);
    const int sum = response.status == 200 ? std::stoi(response.body) : 0;
    if (sum < range.least || sum > range.most)
      wrong.append(path).append(" is out of range: ").append(response.body).append("\n");
    for (const NodeId at : cluster_.serving())
      if (const auto own = insist({"GET", path + "?r=1"}, at);
          own.status != response.status || (own.status == 200 && own.body != response.body))
        wrong.append(path).append(" differs on ").append(name_of(at)).append("\n");
  }
  if (!wrong.empty()) throw std::runtime_error(wrong);
}

}  // namespace ouro::node
