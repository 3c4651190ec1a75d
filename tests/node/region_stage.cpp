#include "tests/node/region_stage.hpp"

#include "base/hash.hpp"
#include "kv/model/placed.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <sstream>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

/// Longer than it takes to mark a node down, or to connect again.
constexpr Duration region_detection_time = 8s;

template <class T>
void require_success(const Result<T>& result) {
  INFO((result ? "" : result.error().message));
  REQUIRE(result.has_value());
}

}  // namespace

std::vector<std::pair<std::string, unsigned>> region_counts(std::string_view text) {
  std::vector<std::pair<std::string, unsigned>> counts;
  std::istringstream stream{std::string(text)};
  for (std::string name, count;
       std::getline(stream, name, ':') && std::getline(stream, count, ',');)
    counts.emplace_back(name, static_cast<unsigned>(std::stoul(count)));
  return counts;
}

SimClusterOptions in_regions(std::string_view nodes) {
  SimClusterOptions options;
  options.arcs = 4;
  for (const auto& [name, count] : region_counts(nodes))
    options.regions.insert(options.regions.end(), count, name);
  options.nodes = static_cast<unsigned>(options.regions.size());
  return options;
}

void set_layout(cluster::BucketProperties& bucket, const cluster::State& state,
                std::string_view layout) {
  bucket.regions.clear();
  bucket.layout_family = 0;
  bucket.n = layout.empty() ? state.defaults.configured_n() : 0;
  for (const auto& [name, count] : region_counts(layout)) {
    bucket.regions.push_back({cluster::region_named(state, name).value(), count});
    bucket.n += count;
  }
}

RegionStage::RegionStage(SimClusterOptions options, std::string_view layout,
                         std::optional<std::uint64_t> seed)
    : world(seed.value_or(Seeds(1).first()), std::move(options)) {
  world.network().set_quality({.slow_permille = 0});
  REQUIRE(soon([this] { return world.serving().size() == world.nodes().size(); }));
  if (!layout.empty()) create("b", layout);
  pass(2s);
}

kv::Outcome<kv::Written> RegionStage::put(NodeId at, const std::string& key,
                                          const std::string& value, const Terms& terms) {
  kv::Put request{{"b", key}, SharedBytes(value), "text/plain", terms.context, terms.quorum, {}};
  request.terms = {.pw = terms.primaries, .scope = terms.scope};
  return run(world.put(at, std::move(request), timeout));
}

kv::Outcome<kv::Written> RegionStage::remove(NodeId at, const std::string& key,
                                             const Terms& terms) {
  kv::Remove request{{"b", key}, terms.context, terms.quorum, {}};
  request.terms = {.pw = terms.primaries, .scope = terms.scope};
  return run(world.remove(at, std::move(request), timeout));
}

kv::Outcome<kv::Found> RegionStage::get(NodeId at, const std::string& key, const Terms& terms) {
  return run(world.get(at, {{"b", key}, terms.quorum, {}, terms.primaries, terms.scope}, timeout));
}

RegionStage::Values RegionStage::read(NodeId at, const std::string& key, const Terms& terms) {
  const kv::Outcome<kv::Found> found = get(at, key, terms);
  if (!found) return {"failed: " + found.error().detail};
  Values values;
  for (const kv::FoundValue& value : found->values) values.emplace(value.value.view());
  return values;
}

std::string RegionStage::marker(const std::string& key) {
  std::string text;
  for (std::uint64_t bits = hash64(key); bits > 0; bits /= 26)
    text.push_back(static_cast<char>('A' + bits % 26));
  return text;
}

void RegionStage::write_keys(NodeId at, const std::string& prefix, int count) {
  for (int index = 0; index < count; ++index) {
    const std::string key = prefix + std::to_string(index);
    CAPTURE(key);
    REQUIRE(put(at, key, marker(key)));
  }
}

std::string RegionStage::missing_keys(const std::string& prefix, int count) {
  std::string text;
  for (int index = 0; index < count; ++index) {
    const std::string key = prefix + std::to_string(index);
    for (const NodeId at : replicas(key))
      if (!world.running(at) || held(at, key) != Values{marker(key)})
        text += key + " on n" + std::to_string(to_integer(at)) + "; ";
  }
  return text;
}

consistency::RestResponse RegionStage::rest(NodeId at, const std::string& method,
                                            const std::string& target, std::string body) {
  consistency::RestRequest request(method, target, std::move(body));
  request.timeout = 1min;
  return sim::run(world.scheduler(), sim::outside,
                  transport_.send(to_integer(at) - 1, std::move(request)), 2min)
      .value();
}

double RegionStage::metric(NodeId at, std::string_view series) {
  std::istringstream text(rest(at, "GET", "/metrics").body);
  double highest = -1;
  for (std::string line; std::getline(text, line);)
    if (line.starts_with(series))
      highest = std::max(highest, std::strtod(line.c_str() + line.rfind(' '), nullptr));
  return highest;
}

NodeId RegionStage::newest_node() {
  const std::vector<NodeId> serving = world.serving();
  REQUIRE_FALSE(serving.empty());
  return std::ranges::max(serving, {}, [this](NodeId at) { return world.state(at)->epoch; });
}

std::shared_ptr<const cluster::State> RegionStage::state() { return world.state(newest_node()); }

std::vector<NodeId> RegionStage::replicas(const std::string& key, std::string_view region) {
  const kv::Placed placed = kv::place(world.node(newest_node()).metadata().view(), {"b", key});
  std::vector<NodeId> machines;
  for (const NodeId node : placed.replicas.reads) {
    const NodeId machine{
        static_cast<std::uint32_t>(std::stoul(placed.view->node(node)->host.substr(1)))};
    if (region.empty() || world.region_of(machine) == region) machines.push_back(machine);
  }
  return machines;
}

RegionStage::Values RegionStage::regions_storing(std::string_view text) {
  Values regions;
  for (const NodeId machine : world.nodes())
    if (world.has_on_disk(machine, text)) regions.insert(world.region_of(machine));
  return regions;
}

std::map<std::string, std::uint64_t> RegionStage::hints() {
  const auto known = state();
  std::map<std::string, std::uint64_t> counts;
  for (const NodeId at : world.serving()) {
    const auto report = sim::run(world.scheduler(), sim::outside, world.hints(at), 1min);
    for (const kv::HintTarget& kept : report.value().value().targets) {
      const std::string target(region_name(*known, cluster::region_of(*known, kept.target)));
      if (kept.hints > 0) counts[world.region_of(at) + " for " + target] += kept.hints;
    }
  }
  return counts;
}

kv::RepairStatus RegionStage::repair_status(NodeId at) {
  return sim::run(world.scheduler(), world.machine(at).world().life(),
                  world.node(at).repair().status(false), 5s)
      .value();
}

std::map<std::string, unsigned> RegionStage::voters() {
  const auto known = state();
  const raft::GroupStatus group = world.group(newest_node());
  std::map<std::string, unsigned> counts;
  for (const NodeId node : group.configuration.voters)
    ++counts[std::string(region_name(*known, cluster::region_of(*known, node)))];
  return counts;
}

void RegionStage::carry_out(cluster::CommandBody body) {
  const auto applied = world.carry_out(newest_node(), std::move(body), 20s);
  require_success(applied);
  REQUIRE(soon([&] {
    return std::ranges::all_of(world.serving(),
                               [&](NodeId at) { return world.state(at)->epoch >= applied->epoch; });
  }));
}

void RegionStage::create(const std::string& bucket, std::string_view layout,
                         const Configure& configure) {
  cluster::SetBucket set{bucket, state()->defaults, cluster::BucketContent::nothing};
  set_layout(set.properties, *state(), layout);
  if (configure) configure(set.properties);
  carry_out(std::move(set));
}

void RegionStage::change_layout(const std::string& bucket, std::string_view layout) {
  cluster::SetBucket set{bucket, cluster::bucket(*state(), bucket), cluster::BucketContent::some};
  set_layout(set.properties, *state(), layout);
  const auto applied = world.carry_out(newest_node(), std::move(set), 20s);
  require_success(applied);
}

std::vector<NodeId> RegionStage::join(const std::string& region, unsigned nodes,
                                      std::uint32_t weight) {
  std::vector<NodeId> machines;
  while (machines.size() < nodes) {
    const NodeId machine = machines.emplace_back(world.add(region, weight));
    REQUIRE(soon([&] { return world.ready(machine) || world.failure(machine); }));
    INFO(world.failure(machine).value_or(Error{}).message);
    REQUIRE(world.ready(machine));
  }
  return machines;
}

void RegionStage::commit() {
  const NodeId at = newest_node();
  const auto plan = world.plan(at, 20s);
  require_success(plan);
  const auto applied = world.commit(at, plan->hash, 20s);
  require_success(applied);
}

bool RegionStage::change_ends() {
  return soon([this] {
    const auto newest = state();
    return !newest->change && std::ranges::all_of(world.serving(), [&](NodeId at) {
      return world.state(at)->epoch == newest->epoch || !newest->members.contains(world.id_of(at));
    });
  });
}

bool RegionStage::converges() {
  // Over a congested link no comparison completes, so only the lag shows a difference.
  const auto is_behind = [this](NodeId at) {
    return repair_status(at).arcs_to_hand_over > 0 || metric(at, "ouro_region_lag_seconds") > 2.5;
  };
  for (int look = 0; look < 40; ++look) {
    pass(3s);
    if (world.whole() && std::ranges::none_of(world.serving(), is_behind)) return true;
  }
  const std::string unsettled = world.unsettled();
  CAPTURE(unsettled);
  CHECK(unsettled.empty());
  return false;
}

void RegionStage::cut_now(const std::string& region) {
  for (const NodeId machine : world.nodes()) {
    if (world.region_of(machine) == region) continue;
    const sim::Site site = world.site_of(region), other = world.network().site_of(machine);
    world.network().cut_sites(site, other);
    world.network().cut_sites(other, site);
  }
}

void RegionStage::cut(const std::string& region) {
  cut_now(region);
  pass(region_detection_time);
}

void RegionStage::heal() {
  world.network().heal();
  pass(region_detection_time);
}

void RegionStage::lose_power(const std::string& region) {
  for (const NodeId machine : world.machines_in(region)) world.power_loss(machine, {});
}

bool RegionStage::restart(const std::string& region) {
  const std::set<NodeId> machines = world.machines_in(region);
  for (const NodeId machine : machines) world.start(machine);
  return soon([&] {
    return std::ranges::all_of(machines,
                               [this](NodeId at) { return world.ready(at) && !world.failure(at); });
  });
}

void RegionStage::count_crossings(std::string text) {
  crossings.clear();
  world.network().set_tap(
      [this, text = std::move(text)](NodeId from, NodeId to, PeerLane, std::string_view frame) {
        if (world.region_of(from) != world.region_of(to) && frame.contains(text))
          ++crossings[world.region_of(from) + " to " + world.region_of(to)];
      });
}

}  // namespace ouro::node
