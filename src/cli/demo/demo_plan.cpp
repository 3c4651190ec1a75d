#include "cli/demo/demo_plan.hpp"

#include "cli/plural.hpp"
#include "cluster/state/rules.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr unsigned nodes_default = 3;
constexpr std::size_t nodes_max = 32;
constexpr std::size_t replicas_per_region = 3;
constexpr std::size_t demo_regions_max = 5;  // a bucket has at most 16 replicas
constexpr std::uint16_t http_port_default = 7070;
constexpr std::uint16_t peer_port_default = 7170;

Error invalid(std::string message) {
  return Error{ErrorCode::invalid_argument, std::move(message)};
}

std::vector<std::string> region_names_of(const cluster::Settings& settings) {
  std::vector<std::string> names;
  names.reserve(settings.region_names.size());
  for (const auto& entry : settings.region_names) names.push_back(entry.second);
  return names;
}

std::size_t nodes_per_region(const cluster::Settings& settings) {
  return settings.nodes.size() / std::max<std::size_t>(settings.region_names.size(), 1);
}

Status check_demo_regions(const std::vector<std::string>& regions, std::size_t nodes) {
  if (regions.size() == 1 || regions.size() > demo_regions_max)
    return invalid(fmt::format("--regions takes 2 to {} names, such as eu,us", demo_regions_max));
  for (const std::string& name : regions) {
    if (const Status valid = cluster::check_region_name(name); !valid) return valid;
    if (std::ranges::count(regions, name) > 1)
      return invalid(fmt::format("--regions names {} more than once", name));
  }
  if (regions.size() * nodes > nodes_max)
    return invalid(fmt::format("{} regions of {} nodes exceed the demo's {} nodes: lower --nodes",
                               regions.size(), nodes, nodes_max));
  return {};
}

Status check_kept(const DemoCommand& command, const cluster::Settings& kept) {
  const std::vector<std::string> regions = region_names_of(kept);
  if (!command.regions.empty() && command.regions != regions)
    return invalid(fmt::format(
        "{} contains a cluster {}: omit --regions, or choose another --dir", command.dir,
        regions.empty() ? "without regions"
                        : fmt::format("with the regions {}", fmt::join(regions, ","))));
  if (command.nodes && *command.nodes != nodes_per_region(kept))
    return invalid(fmt::format(
        "{} contains a cluster of {}{}: omit --nodes, or choose another --dir", command.dir,
        with_noun(nodes_per_region(kept), "node"), regions.empty() ? "" : " per region"));
  return {};
}

cluster::Settings new_cluster(unsigned nodes, const std::vector<std::string>& regions,
                              Random& random) {
  cluster::Settings settings;
  while (settings.cluster == 0) settings.cluster = random.next();
  settings.hash_seed = random.next();
  for (unsigned i = 1; i <= nodes * std::max<std::size_t>(regions.size(), 1); ++i) {
    cluster::Node node;
    node.id = NodeId(i);
    node.name = "n" + std::to_string(i);
    node.host = "127.0.0.1";
    if (!regions.empty()) server::set_region(settings, node, regions[(i - 1) / nodes]);
    settings.nodes.push_back(std::move(node));
  }
  return settings;
}

Status set_ports(cluster::Settings& settings, std::uint16_t http, std::uint16_t peer) {
  const auto count = static_cast<unsigned>(settings.nodes.size());
  if (http + count > 65536 || peer + count > 65536)
    return invalid(fmt::format(
        "the ports of {} nodes would exceed 65535: lower --http-port or --peer-port", count));
  if (http < peer + count && peer < http + count)
    return invalid(fmt::format(
        "the HTTP and peer port ranges overlap: set --http-port and --peer-port at least {} apart",
        count));
  for (unsigned i = 0; i < count; ++i) {
    settings.nodes[i].http_port = static_cast<std::uint16_t>(http + i);
    settings.nodes[i].peer_port = static_cast<std::uint16_t>(peer + i);
  }
  return {};
}

Json to_json(const DemoState::Member& member) {
  Json entry{{"name", member.name},
             {"pid", member.pid},
             {"http", member.http},
             {"peer", member.peer},
             {"data_dir", member.data_dir}};
  if (!member.region.empty()) entry["region"] = member.region;
  return entry;
}

}  // namespace

std::string cluster_file(const std::string& dir) { return dir + "/cluster.toml"; }
std::string state_file(const std::string& dir) { return dir + "/state.json"; }
std::string lock_file(const std::string& dir) { return dir + "/lock"; }
std::string requests_dir(const std::string& dir) { return dir + "/requests"; }
std::string cut_file(const std::string& dir) { return dir + "/cut"; }
std::string node_dir(const std::string& dir, const std::string& node) { return dir + "/" + node; }
std::string node_config_file(const std::string& dir, const std::string& node) {
  return node_dir(dir, node) + "/ouro.toml";
}
std::string node_log_file(const std::string& dir, const std::string& node) {
  return node_dir(dir, node) + "/log";
}
std::string node_data_dir(const std::string& dir, const std::string& node) {
  return node_dir(dir, node) + "/data";
}

Result<cluster::Settings> plan_demo(const DemoCommand& command,
                                    const std::optional<std::string>& kept, Random& random) {
  cluster::Settings settings;
  if (kept) {
    Result<cluster::Settings> read = server::parse_cluster(*kept, cluster_file(command.dir));
    if (!read) return read.error();
    settings = *std::move(read);
    if (const Status same = check_kept(command, settings); !same) return same.error();
    if (!command.http_port && !command.peer_port) return settings;
  } else {
    const unsigned nodes = command.nodes.value_or(nodes_default);
    if (const Status valid = check_demo_regions(command.regions, nodes); !valid)
      return valid.error();
    settings = new_cluster(nodes, command.regions, random);
  }
  const cluster::Node& first = settings.nodes.front();
  const std::uint16_t http = command.http_port.value_or(kept ? first.http_port : http_port_default);
  const std::uint16_t peer = command.peer_port.value_or(kept ? first.peer_port : peer_port_default);
  if (const Status set = set_ports(settings, http, peer); !set) return set.error();
  return settings;
}

std::string demo_region(const cluster::Settings& settings, const cluster::Node& node) {
  const auto named = settings.region_names.find(node.region);
  return named == settings.region_names.end() ? std::string() : named->second;
}

std::string properties_for_all_regions(const cluster::Settings& settings) {
  const std::size_t replicas = std::min(nodes_per_region(settings), replicas_per_region);
  std::string layout;
  for (const std::string& name : region_names_of(settings))
    layout += fmt::format("{}{}:{}", layout.empty() ? "" : ",", name, replicas);
  return Json{{"defaults", {{"regions", layout}, {"scope", "local"}}}}.dump();
}

server::Config config_of(const cluster::Settings& settings, const cluster::Node& node,
                         const std::string& dir) {
  server::Config config;
  config.cluster = settings;
  config.self = node.name;
  config.data_dir = node_data_dir(dir, node.name);
  // Several nodes share this machine: each gets one loop and little memory.
  config.loops = 1;
  config.memory_mib = 128;
  config.memtable_mib = 16;
  config.record_aws_settings = true;
  return config;
}

DemoState::Member* DemoState::member(const std::string& name) {
  const auto at = std::ranges::find(members, name, &Member::name);
  return at != members.end() ? &*at : nullptr;
}

std::vector<std::string> DemoState::regions() const {
  std::vector<std::string> names;
  for (const Member& each : members)
    if (!each.region.empty() && std::ranges::find(names, each.region) == names.end())
      names.push_back(each.region);
  return names;
}

bool DemoState::separates(const Member& one, const Member& other) const {
  return one.region != other.region && std::ranges::any_of(cut, [&](const std::string& region) {
           return region == one.region || region == other.region;
         });
}

bool DemoState::is_fully_cut() const { return !cut.empty() && cut.size() + 1 >= regions().size(); }

std::string encode_state(const DemoState& state) {
  Json members = Json::array();
  for (const DemoState::Member& member : state.members) members.push_back(to_json(member));
  const Json document{{"supervisor", state.supervisor},
                      {"members", std::move(members)},
                      {"round_trip_ms", state.round_trip_ms},
                      {"cut", state.cut}};
  return document.dump(2) + "\n";
}

Result<DemoState> decode_state(const std::string& text) try {
  const Json document = Json::parse(text);
  DemoState state;
  state.supervisor = document.at("supervisor");
  for (const Json& entry : document.at("members"))
    state.members.push_back({entry.at("name"), entry.at("pid"), entry.at("http"), entry.at("peer"),
                             entry.at("data_dir"), entry.value("region", "")});
  state.round_trip_ms = document.value("round_trip_ms", 0U);
  state.cut = document.value("cut", std::vector<std::string>());
  return state;
} catch (const Json::exception&) {
  return Error{ErrorCode::corruption,
               "the demo's state file is corrupt: stop the demo and start it again"};
}

std::string member_json(const DemoState::Member& member) { return to_json(member).dump() + "\n"; }

std::string ready_json(const std::string& ca_file, const std::string& admin_token_file) {
  Json line{{"ready", true}};
  if (!ca_file.empty()) {
    line["ca_file"] = ca_file;
    line["admin_token_file"] = admin_token_file;
  }
  return line.dump() + "\n";
}

}  // namespace ouro::cli
