#include "tests/node/restore_faults.hpp"

#include "base/check.hpp"
#include "node/recovery.hpp"
#include "sim/run.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

void remove_files_below(FileSystem& disk, const std::string& directory) {
  const auto names = disk.list(directory);
  check(names.has_value());
  for (const std::string& name : *names) {
    const std::string path = (directory + "/").append(name);
    if (disk.list(path))
      remove_files_below(disk, path);
    else
      check(disk.remove(path).has_value());
  }
  check(disk.sync_directory(directory).has_value());
}

void copy_files_below(FileSystem& from, FileSystem& to, const std::string& directory) {
  const auto names = from.list(directory);
  check(names.has_value());
  for (const std::string& name : *names) {
    const std::string path = (directory + "/").append(name);
    if (const auto bytes = from.read_file(path)) {
      const auto file = to.create(path);
      check(file && (*file)->append(*bytes) && (*file)->sync());
    } else {
      check(to.exists(path) || to.create_directory(path).has_value());
      copy_files_below(from, to, path);
    }
  }
  check(to.sync_directory(directory).has_value());
}

}  // namespace

void RestoreFaults::take_snapshot(NodeId machine) {
  const sim::CrashPolicy policy = sim::random_crash_policy(random_);
  snapshots_[machine] = cluster_.machine(machine).disk().after_crash(policy, random_.next());
}

void RestoreFaults::roll_back(NodeId machine) {
  if (cluster_.running(machine)) cluster_.kill(machine);
  cluster_.offline(machine, [&](sim::SimWorld& world, const std::string& directory) {
    remove_files_below(world.files(), directory);
    copy_files_below(*snapshots_.at(machine), world.files(), directory);
  });
}

std::vector<NodeId> RestoreFaults::by_position(std::vector<NodeId> machines) {
  std::map<NodeId, std::pair<raft::Term, raft::Index>> positions;
  for (const NodeId machine : machines)
    cluster_.offline(machine, [&](engine::Db& meta) {
      const Result<Standing> standing = look(meta);
      check(standing.has_value());
      positions[machine] = {standing->log.last_term, standing->log.last};
    });
  std::ranges::stable_sort(machines, std::ranges::greater(),
                           [&](NodeId machine) { return positions.at(machine); });
  return machines;
}

Status RestoreFaults::recover(const std::vector<NodeId>& machines, bool from_backup) {
  std::optional<Takeover> leader;
  Status status;
  const auto recover_one = [&](engine::Db& meta) -> Status {
    if (from_backup)
      if (Status accepted = accept_backup(meta); !accepted) return accepted;
    if (leader) return wait_for(meta, *leader, !from_backup);
    const Result<Takeover> taken = take_over(meta, random_.next() | 1, from_backup);
    if (!taken) return taken.error();
    leader = *taken;
    return {};
  };
  for (const NodeId machine : machines)
    if (status) cluster_.offline(machine, [&](engine::Db& meta) { status = recover_one(meta); });
  return status;
}

Status RestoreFaults::replace(NodeId machine, NodeId old) {
  if (cluster_.running(machine)) cluster_.kill(machine);
  cluster_.wipe(machine);
  cluster_.start(machine);
  if (!cluster_.wait(60s, [&] { return cluster_.ready(machine); }))
    return Error{ErrorCode::timeout, "the replacement did not join"};
  const std::vector<cluster::CommandBody> commands{
      cluster::ForgetLost{{old}, true}, cluster::StageReplace{old, cluster_.id_of(machine)}};
  for (const cluster::CommandBody& command : commands)
    if (const auto done = cluster_.carry_out(machine, command, 20s); !done) return done.error();
  const auto plan = cluster_.plan(machine, 20s);
  if (!plan) return plan.error();
  if (const auto done = cluster_.commit(machine, plan->hash, 20s); !done) return done.error();
  if (!cluster_.wait(120s, [&] { return !cluster_.state(machine)->change; }))
    return Error{ErrorCode::timeout, "the replacement did not finish"};
  return {};
}

HttpResponse RestoreFaults::http_get(NodeId machine, std::string_view target) {
  sim::SimWorld& world = cluster_.machine(machine).world();
  HttpRequest request;
  request.head.method = HttpMethod::get;
  request.head.target = target;
  request.received = world.loop(0).clock().now();
  auto answering = cluster_.node(machine).http(0).answer(request);
  auto response = sim::run(cluster_.scheduler(), world.life(), std::move(answering), 10s);
  check(response.has_value());
  return *std::move(response);
}

std::string RestoreFaults::unhealthy() {
  for (const NodeId machine : cluster_.nodes()) {
    const std::string name = "machine " + std::to_string(to_integer(machine));
    if (!cluster_.running(machine)) return name + " does not run";
    if (cluster_.failure(machine)) return name + " stopped: " + cluster_.failure(machine)->message;
    if (!cluster_.ready(machine)) return name + " does not serve";
    const HttpResponse ready = http_get(machine, "/readyz");
    if (ready.status != 200) return name + " is not ready: " + std::string(ready.body.view());
    const auto state = cluster_.state(machine);
    const cluster::Identity& identity = cluster_.node(machine).identity();
    const cluster::Member* const own = member(*state, identity.node);
    if (own == nullptr || own->boot != identity.boot) return name + " is not registered";
    if (state->epoch != cluster_.state(cluster_.nodes().front())->epoch)
      return name + " is at another epoch than the first";
  }
  return {};
}

}  // namespace ouro::node
