#include "tests/node/region_disasters.hpp"

#include "cluster/planning/shard_moves.hpp"
#include "cluster/state/state_check.hpp"
#include "tests/node/disk_probe.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <string_view>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr const char* regions_reunite = "regions reunite after one has replaced its nodes";
constexpr const char* shards_deferred = "a change ended without the shards behind a cut";
constexpr const char* lost_side_stops = "only the side that was declared lost stops";
constexpr const char* both_sides_run = "two sides that declared each other lost keep running";
constexpr const char* voters_stay_odd = "a loss leaves shards an odd number of voters";
constexpr const char* deletes_are_final = "a delete is final in a bucket created during a cut";
constexpr int late_keys = 8;

std::string late_key(int number) { return "/v1/kv/late/k" + std::to_string(number); }

bool clocks_differ(SimCluster& cluster) {
  const auto wall = [&cluster](NodeId at) { return cluster.machine(at).wall().now(); };
  const auto [slowest, fastest] = std::ranges::minmax(cluster.nodes(), {}, wall);
  return wall(fastest) - wall(slowest) > 1'000'000;
}

/// Whether the delete succeeded without the warning that its value may return.
bool deletes_finally(const DiskProbe& probe, const std::string& target) {
  const HttpResponse response = probe.ask(target, HttpMethod::del);
  for (const auto& [name, value] : response.fields)
    if (name == "Ouro-May-Return") return false;
  return response.status / 100 == 2 || response.status == 404;
}

}  // namespace

std::vector<std::string> RegionDisasters::checks() {
  return {regions_reunite, lost_side_stops, both_sides_run, voters_stay_odd, deletes_are_final};
}

RegionDisasters::Machines RegionDisasters::side(const std::string& region, bool inside) {
  Machines machines = cluster_.serving();
  std::erase_if(machines, [&](NodeId at) { return (cluster_.region_of(at) == region) != inside; });
  return machines;
}

std::set<NodeId> RegionDisasters::ids_of(const Machines& machines) {
  std::set<NodeId> ids;
  for (const NodeId machine : machines) ids.insert(cluster_.id_of(machine));
  return ids;
}

bool RegionDisasters::declare_lost(NodeId at, const std::set<NodeId>& nodes) {
  const cluster::ForgetLost loss{{nodes.begin(), nodes.end()}, true};
  for (int attempt = 0; attempt < 3; ++attempt) {
    const auto taken = cluster_.take_over(at, nodes, 20s);
    if (taken && (taken->changed || cluster_.carry_out(at, loss, 10s))) return true;
  }
  return false;
}

bool RegionDisasters::run_change(NodeId at) {
  std::map<NodeId, NodeId> ids;
  for (const NodeId machine : cluster_.serving()) ids[machine] = cluster_.id_of(machine);
  const auto commits = [&] {
    const auto plan = cluster_.plan(at, 20s);
    return plan && cluster_.commit(at, plan->hash, 20s);
  };
  if (!cluster_.wait(100ms, commits) || !stage_.soon([&] { return !cluster_.state(at)->change; }))
    return false;
  for (const auto& [machine, node] : ids)
    if (cluster_.state(at)->removed.contains(node)) cluster_.kill(machine);
  return true;
}

void RegionDisasters::replace_region_during_cut() {
  const auto voters = stage_.voters();
  const auto [fewest, most] =
      std::ranges::minmax_element(voters, {}, [](const auto& region) { return region.second; });
  if (fewest->second == most->second || !stage_.converges()) return;
  stage_.cut(fewest->first);
  NodeId fresh{};
  for (const NodeId old : ids_of(side(most->first, true))) {
    fresh = stage_.join(most->first, 1).front();
    if (!cluster_.carry_out(fresh, cluster::StageReplace{old, cluster_.id_of(fresh)}, 20s))
      return log_.report(regions_reunite, "a replacement was not staged");
  }
  if (!run_change(fresh)) return log_.report(regions_reunite, "the replacement did not end");
  stage_.heal();
  log_.count(regions_reunite);
  if (!stage_.change_ends()) return log_.report(regions_reunite, "their epochs differ");
  if (stage_.state()->staged.empty()) return;
  log_.count(shards_deferred);
  if (!run_change(fresh)) log_.report(shards_deferred, "the old nodes did not leave afterwards");
}

bool RegionDisasters::acknowledged(const Machines& machines, const std::string& method,
                                   const std::string& target, const std::string& body) {
  for (int attempt = 0; attempt < 50; ++attempt) {
    const auto status = stage_.rest(any_of(machines), method, target, body).status;
    if (status / 100 == 2 || (method == "DELETE" && status == 404)) return true;
    stage_.pass(200ms);
  }
  return false;
}

bool RegionDisasters::spread_defaults() {
  const auto state = stage_.state();
  std::string layout;
  for (const auto& [id, region] : state->regions)
    layout += (layout.empty() ? "" : ",") + region + ":" +
              std::to_string(std::min<std::size_t>(side(region, true).size(), 3));
  cluster::SetDefaults set{state->defaults};
  set_layout(set.properties, *state, layout);
  return cluster_.carry_out(any_of(cluster_.serving()), set, 20s) && stage_.change_ends();
}

bool RegionDisasters::delete_around_healing(const Machines& near, const Machines& far,
                                            bool strong) {
  const auto healed_at = static_cast<int>(random_.below(3));
  const NodeId victim = any_of(far);
  if (far.size() > 1 && random_.one_in(3)) cluster_.kill(victim);
  // Its writes then look later than the deletes, and no node can tell.
  const bool is_far_ahead = std::ranges::any_of(far, [this](NodeId at) {
    return cluster_.machine(at).wall().now() > cluster_.clock().wall() + 1'000'000;
  });
  bool all = true;
  std::vector<std::string> repeated;  // as the manual advises; only a wrong clock may require it
  for (int key = 0; key < late_keys - 1; ++key) {
    if (key == healed_at) cluster_.network().heal();
    stage_.pass(1ms * random_.below(2000));
    if (!clocks_differ(cluster_))
      all = all && acknowledged(near, "DELETE", late_key(key));
    else if (!deletes_finally({cluster_, any_of(near)}, late_key(key)) || is_far_ahead)
      repeated.push_back(late_key(key));
  }
  stage_.heal();  // a range covers only the members that are reachable
  const std::string range =
      R"({"then":[{"op":"delete","prefix":"k)" + std::to_string(late_keys - 1) + R"("}]})";
  all = all && (strong ? acknowledged(near, "POST", "/v1/txn/late", range)
                       : acknowledged(near, "DELETE", late_key(late_keys - 1)));
  if (!cluster_.running(victim)) cluster_.start(victim);
  if (!repeated.empty()) stage_.pass(5s);
  for (const std::string& key : repeated) all = all && acknowledged(near, "DELETE", key);
  return all;
}

void RegionDisasters::create_bucket_during_cut() {
  const auto voters = stage_.voters();
  const auto [fewest, most] =
      std::ranges::minmax_element(voters, {}, [](const auto& region) { return region.second; });
  if (fewest->second == most->second || !spread_defaults()) return;
  const Machines near = side(most->first, true), far = side(fewest->first, true);
  constexpr std::array<std::string_view, 3> conflicts{"strong", "siblings", "lww"};
  const std::string conflict(conflicts.at(random_.below(conflicts.size())));
  const std::string properties = R"({"conflict":")" + conflict + R"(","regions":")" + most->first +
                                 (near.size() < 3 ? ":1" : ":3") + "\"}";
  if (!clocks_differ(cluster_) && random_.one_in(3))
    cluster_.machine(any_of(near)).wall().jump(-30min);
  stage_.cut(fewest->first);
  // The last key is not deleted.
  bool written = acknowledged(near, "PUT", "/v1/buckets/late", properties);
  for (int key = 0; key <= late_keys && written; ++key) {
    written = acknowledged(far, "PUT", late_key(key), "far");
    if (key < late_keys && random_.one_in(2))
      written = written && acknowledged(near, "PUT", late_key(key), "near");
  }
  stage_.pass(2s);  // more than clocks differ
  if (!written || !delete_around_healing(near, far, conflict == "strong"))
    return log_.report(deletes_are_final, "a request keeps failing in " + properties);
  const auto read = [&](int key) { return stage_.rest(any_of(near), "GET", late_key(key)); };
  if (!stage_.soon([&] { return read(late_keys).body == "far"; }))
    log_.report(deletes_are_final, "a key that was not deleted is lost in " + properties);
  stage_.pass(20s);
  log_.count(deletes_are_final);
  for (int key = 0; key < late_keys; ++key)
    if (read(key).status != 404)
      log_.report(deletes_are_final, late_key(key) + " has returned in " + properties);
}

void RegionDisasters::split(const std::string& region) {
  const Machines lost = side(region, true), chosen = side(region, false);
  const bool mutual = random_.one_in(2);
  const char* const rule = mutual ? both_sides_run : lost_side_stops;
  stage_.cut(region);
  if ((mutual && !declare_lost(any_of(lost), ids_of(chosen))) ||
      !declare_lost(any_of(chosen), ids_of(lost)))
    return log_.report(rule, "the loss was not declared");
  if (mutual) stage_.pass(2s);  // a node that has not applied its side's declaration would stop
  stage_.heal();
  const NodeId restarted = any_of(chosen);
  cluster_.kill(restarted);
  cluster_.start(restarted);
  stage_.pass(10s);
  log_.count(rule);
  if (side(region, false) != chosen) log_.report(rule, "a node of the chosen side has stopped");
  if (side(region, true) != (mutual ? lost : Machines()))
    log_.report(rule, std::to_string(side(region, true).size()) + " nodes of " + region + " serve");
}

void RegionDisasters::lose_shard_replicas(const std::string& region, const std::string& bucket) {
  const auto shards_settled = [this] { return cluster::shard_moves(*stage_.state()).empty(); };
  if (!stage_.soon(shards_settled)) return log_.report(voters_stay_odd, "shards keep moving");
  const Machines machines = side(region, true);
  const std::set<NodeId> lost = ids_of(machines);
  for (const NodeId machine : machines) cluster_.power_loss(machine, {});
  stage_.pass(8s);
  const NodeId at = any_of(cluster_.serving());
  if (!declare_lost(at, lost) || !cluster_.carry_out(at, cluster::LoseRegion{region, true}, 20s))
    return log_.report(voters_stay_odd, "the loss was not declared");
  stage_.pass(1ms * random_.below(3000));
  // It is rejected if no shard needs it.
  stage_.rest(at, "POST", "/v1/shards/" + bucket + "/recover", R"({"accept_data_loss":true})");
  if (!stage_.change_ends() || !stage_.soon(shards_settled))
    return log_.report(voters_stay_odd, "the shards did not settle");
  const auto state = stage_.state();
  for (const std::string& problem : problems(*state)) log_.report(voters_stay_odd, problem);
  if (!state->strong.contains(bucket)) return;
  log_.count(voters_stay_odd);
  const auto has_spare_node = [&](const cluster::RegionReplicas& part) {
    return side(std::string(region_name(*state, part.region)), true).size() > part.n;
  };
  if (state->strong.at(bucket).shards.front().voters.size() % 2 == 0 &&
      std::ranges::any_of(cluster::bucket(*state, bucket).regions, has_spare_node))
    log_.report(voters_stay_odd, "the number is even, although a node is free");
}

}  // namespace ouro::node
