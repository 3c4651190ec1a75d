#include "cli/demo/supervisor.hpp"

#include "cli/demo/demo_security.hpp"
#include "client/endpoint.hpp"
#include "net/http/http_client.hpp"
#include "net/os/file_limit.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::seconds start_max = 30s;
/// Every arc moves over the delayed links, which takes minutes on a busy machine. So only the time
/// in which no arc completes is limited.
constexpr std::chrono::seconds placement_stall_max = 120s;
constexpr std::chrono::seconds end_max = 10s;
constexpr std::chrono::milliseconds look_interval = 50ms;
constexpr std::chrono::milliseconds idle_interval = 1s;

Result<net::HttpClientResponse> call_member(const DemoState& state, const DemoState::Member& member,
                                            net::HttpClientRequest request) {
  const auto endpoints = client::parse_endpoints(member.http);
  if (!endpoints) return endpoints.error();
  request.host = endpoints->front().host;
  request.port = endpoints->front().port;
  if (endpoints->front().tls) {
    request.tls = net::HttpClientTls{state.credentials.ca_file};
    request.fields.emplace_back("Authorization", "Bearer " + state.credentials.token);
  }
  return net::fetch(request);
}

/// What a node answers to a GET with 200, or nothing. The body is empty if the demo's token was
/// revoked, which must not keep its nodes from starting.
std::optional<std::string> body_of(const DemoState& state, const DemoState::Member& member,
                                   const std::string& path) {
  net::HttpClientRequest request;
  request.target = path;
  request.timeout = 1s;
  auto response = call_member(state, member, std::move(request));
  if (response && (response->status == 401 || response->status == 403)) return std::string();
  if (!response || response->status != 200) return std::nullopt;
  return std::move(response->body);
}

std::vector<std::string> unreachable_members(const std::string& cluster_json) {
  std::vector<std::string> names;
  const auto document = nlohmann::json::parse(cluster_json, nullptr, false);
  if (!document.is_object()) return names;
  for (const auto& member : document.value("members", nlohmann::json::array()))
    if (!member.value("reachable", true)) names.push_back(member.value("name", ""));
  return names;
}

struct BucketPlacement {
  enum class Stage : std::uint8_t { unknown, first_region, changing, placed };

  Stage stage = Stage::unknown;
  unsigned arcs_done = 0;  ///< While it is changing.
};

BucketPlacement placement_at(const DemoState& state, const DemoState::Member& member,
                             const std::string& path) {
  using Stage = BucketPlacement::Stage;
  const std::optional<std::string> body = body_of(state, member, path);
  if (!body) return {Stage::unknown};
  if (body->empty()) return {Stage::placed};  // without a token it is left as it is
  const auto all = nlohmann::json::parse(*body, nullptr, false);
  if (!all.is_object() || !all.contains("defaults")) return {Stage::unknown};
  const nlohmann::json& bucket = all["defaults"];
  if (bucket.contains("change") && bucket["change"].is_object())
    return {Stage::changing, bucket["change"].value("arcs_done", 0U)};
  // The regions that a user has set in an earlier run are kept, also if only a bucket
  // names them.
  const bool has_own_regions = std::ranges::any_of(all["buckets"], [](const nlohmann::json& other) {
    return !other.value("regions", "").empty();
  });
  return {has_own_regions || !bucket.value("regions", "").empty() ? Stage::placed
                                                                  : Stage::first_region};
}

}  // namespace

Supervisor::Supervisor(FileSystem& files, const DemoCommand& command, cluster::Settings settings,
                       client::Credentials credentials, DemoEvent on_event)
    : files_(files),
      dir_(command.dir),
      autopilot_(command.autopilot),
      settings_(std::move(settings)),
      on_event_(std::move(on_event)) {
  state_.supervisor = own_pid();
  state_.round_trip_ms = command.round_trip_ms;
  state_.credentials = std::move(credentials);
  for (const cluster::Node& node : settings_.nodes)
    state_.members.push_back({node.name, 0,
                              client::Endpoint{node.host, node.http_port, is_secure()}.url(),
                              fmt::format("{}:{}", node.host, node.peer_port),
                              node_data_dir(dir_, node.name), demo_region(settings_, node)});
}

Supervisor::~Supervisor() { end(); }

Status Supervisor::start() {
  // Its responses would later pass for those of a node that has not yet failed to listen.
  for (const DemoState::Member& member : state_.members)
    if (is_ready(state_, member))
      return Error{ErrorCode::io, "another server already listens at " + member.http +
                                      ": stop it, or choose another --http-port and --peer-port"};
  if (const Status made = files_.create_directory(requests_dir(dir_)); !made) return made;
  if (const Status opened = open_links(); !opened) return opened;
  for (const cluster::Node& node : settings_.nodes)
    if (const Status prepared = prepare(node); !prepared) return prepared;
  for (DemoState::Member& member : state_.members)
    if (const Status started = start_member(member); !started) return started;
  if (const Status saved = save_state(); !saved) return saved;
  return wait_until_ready();
}

Status Supervisor::use_all_regions() {
  if (!links_) return {};
  net::HttpClientRequest request;
  request.method = "PUT";
  request.target = "/v1/buckets";
  request.fields.emplace_back("Content-Type", "application/json");
  request.body = properties_for_all_regions(settings_);
  std::string failure = "see the logs in " + dir_;
  unsigned arcs_done = 0;
  auto deadline = std::chrono::steady_clock::now() + placement_stall_max;
  while (std::chrono::steady_clock::now() < deadline) {
    const auto pending = std::ranges::find_if(state_.members, [&](const DemoState::Member& member) {
      return member.pid != 0 &&
             placement_at(state_, member, request.target).stage != BucketPlacement::Stage::placed;
    });
    if (pending == state_.members.end()) return {};
    const BucketPlacement placement = placement_at(state_, *pending, request.target);
    if (placement.arcs_done > arcs_done) {
      arcs_done = placement.arcs_done;
      deadline = std::chrono::steady_clock::now() + placement_stall_max;
    }
    if (placement.stage == BucketPlacement::Stage::first_region) {
      const auto response = call_member(state_, *pending, request);
      if (!response) failure = response.error().message;
      if (response && response->status >= 400) failure = response->body;
    }
    if (signals_.wait(look_interval) == Signal::stop)
      return Error{ErrorCode::closed, "stopped before all nodes were ready"};
  }
  return Error{ErrorCode::timeout,
               fmt::format("adding all regions to the defaults made no progress for {} s: {}",
                           placement_stall_max.count(), failure)};
}

Status Supervisor::enable_autopilot() {
  if (!autopilot_) return {};
  net::HttpClientRequest request;
  request.method = "PUT";
  request.target = "/v1/cluster/autopilot";
  request.fields.emplace_back("Content-Type", "application/json");
  request.body = R"({"enabled":true,"down_after_seconds":20,"stable_for_seconds":5})";
  std::string failure;
  const auto deadline = std::chrono::steady_clock::now() + start_max;
  for (std::size_t turn = 0; std::chrono::steady_clock::now() < deadline; ++turn) {
    const auto response =
        call_member(state_, state_.members[turn % state_.members.size()], request);
    if (response && response->status == 200) return {};
    failure = response ? response->body : response.error().message;
    if ((response && response->status < 500) || signals_.wait(look_interval) == Signal::stop) break;
  }
  return Error{ErrorCode::io, "cannot turn the autopilot on: " + failure};
}

void Supervisor::watch() {
  for (;;) {
    const Signal signal = signals_.wait(idle_interval);
    if (signal == Signal::stop) return;
    note_deaths();
    apply_requested_cut();
    start_requested();
  }
}

void Supervisor::end() {
  for (const DemoState::Member& member : state_.members) ask_to_end(member.pid);
  for (auto waited = 0ms; any_runs() && waited < end_max; waited += look_interval) {
    pause_for(look_interval);
    note_deaths();
  }
  for (const DemoState::Member& member : state_.members) kill_now(member.pid);
  while (any_runs()) {
    pause_for(look_interval);
    note_deaths();
  }
  if (files_.exists(state_file(dir_))) (void)files_.remove(state_file(dir_));
}

// A proxy cannot tell the caller's region from a TLS stream, so each region has its own ports.
Status Supervisor::open_links() {
  const std::vector<std::string> regions = state_.regions();
  if (regions.empty()) return {};
  if (const Status reset = replace_file(files_, cut_file(dir_), ""); !reset) return reset;
  net::raise_open_files_limit();  // two descriptors for each connection between regions
  links_ = std::make_unique<LinkProxy>(std::chrono::milliseconds(state_.round_trip_ms));
  for (const std::string& from : regions) {
    for (const cluster::Node& node : settings_.nodes) {
      const std::string to = demo_region(settings_, node);
      if (to == from) continue;
      const Result<std::uint16_t> port = links_->open({from, to, node.peer_port});
      if (!port) return port.error();
      address_maps_[from].push_back(
          fmt::format("{}:{}=127.0.0.1:{}", node.host, node.peer_port, *port));
    }
  }
  return {};
}

void Supervisor::apply_requested_cut() {
  if (!links_) return;
  const Result<std::string> text = files_.read_file(cut_file(dir_));
  if (!text) return;
  std::vector<std::string> cut;
  for (const std::string& region : state_.regions())
    if (("\n" + *text).find("\n" + region + "\n") != std::string::npos) cut.push_back(region);
  if (cut == state_.cut) return;
  links_->set_cut(cut);
  state_.cut = std::move(cut);
  (void)save_state();
}

Status Supervisor::prepare(const cluster::Node& node) {
  if (const Status made = files_.create_directory(node_dir(dir_, node.name)); !made) return made;
  server::Config config = config_of(settings_, node, dir_);
  config.autopilot = autopilot_;
  config.peer_address_map = address_maps_[config.region()];
  if (is_secure()) {
    config.security_dir = demo_security(dir_).node_dir(node.name);
    config.auth = "required";  // the file spells out every setting
  }
  return replace_file(files_, node_config_file(dir_, node.name), server::render_config(config));
}

Status Supervisor::start_member(DemoState::Member& member) {
  const std::string config = node_config_file(dir_, member.name);
  const Result<Pid> pid =
      spawn_self({"serve", "--config", config}, node_log_file(dir_, member.name));
  if (!pid) return pid.error();
  member.pid = *pid;
  return {};
}

Status Supervisor::wait_until_ready() {
  for (auto waited = 0ms; waited < start_max; waited += look_interval) {
    note_deaths();
    bool all = true;
    for (const DemoState::Member& member : state_.members) {
      if (member.pid == 0 && has_left(member.name)) continue;
      if (member.pid == 0)
        return Error{ErrorCode::io, fmt::format("{} did not start ({}): {}", member.name, how_,
                                                last_line_of_log(files_, dir_, member.name))};
      all = all && is_ready(state_, member);
    }
    if (all && are_connected(state_)) return {};
    if (signals_.wait(look_interval) == Signal::stop)
      return Error{ErrorCode::closed, "stopped before all nodes were ready"};
  }
  return Error{ErrorCode::timeout,
               fmt::format("the nodes were not ready within {} s: see the logs in {}",
                           start_max.count(), dir_)};
}

void Supervisor::start_requested() {
  const auto names = files_.list(requests_dir(dir_));
  if (!names) return;
  for (const std::string& name : *names) {
    DemoState::Member* const member = state_.member(name);
    if (member == nullptr) continue;  // not the demo's file
    if (member->pid == 0) {
      const Status started = start_member(*member);
      on_event_(*member, started ? fmt::format("{} started (pid {})", member->name, member->pid)
                                 : started.error().message);
      (void)save_state();
    }
    // Removed last, so that a member with neither a request nor a process id has exited.
    (void)files_.remove(requests_dir(dir_) + "/" + name);
  }
}

void Supervisor::note_deaths() {
  while (const std::optional<Ended> ended = reap()) {
    const auto at = std::ranges::find(state_.members, ended->pid, &DemoState::Member::pid);
    if (at == state_.members.end()) continue;
    const Pid pid = std::exchange(at->pid, 0);
    how_ = ended->how;
    on_event_(*at, fmt::format("{} (pid {}) exited: {}", at->name, pid, ended->how));
    (void)save_state();
  }
}

bool Supervisor::any_runs() const {
  return std::ranges::any_of(state_.members, [](const auto& member) { return member.pid != 0; });
}

Status Supervisor::save_state() {
  return replace_file(files_, state_file(dir_), encode_state(state_));
}

// It goes by what the node says (node/control.cpp).
bool Supervisor::has_left(const std::string& node) {
  const Result<std::string> text = files_.read_file(node_log_file(dir_, node));
  if (!text) return false;
  const std::size_t removed = text->rfind("was removed from the cluster");
  const std::size_t started = text->rfind("msg=\"node started\"");
  return removed != text->npos && (started == text->npos || removed > started);
}

std::string last_line_of_log(FileSystem& files, const std::string& dir, const std::string& node) {
  const std::string path = node_log_file(dir, node);
  Result<std::string> text = files.read_file(path);
  if (!text || text->empty()) return "see " + path;
  text->erase(text->find_last_not_of('\n') + 1);
  return text->substr(text->rfind('\n') + 1);
}

bool is_ready(const DemoState& state, const DemoState::Member& member) {
  return body_of(state, member, "/readyz").has_value();
}

bool others_agree(const DemoState& state, const DemoState::Member& member, bool reachable) {
  return std::ranges::all_of(state.members, [&](const DemoState::Member& other) {
    if (other.name == member.name || other.pid == 0 || state.separates(member, other)) return true;
    const std::optional<std::string> body = body_of(state, other, "/v1/cluster");
    return !body || (std::ranges::count(unreachable_members(*body), member.name) == 0) == reachable;
  });
}

bool are_connected(const DemoState& state) {
  for (const DemoState::Member& member : state.members) {
    if (member.pid == 0) continue;
    const std::optional<std::string> body = body_of(state, member, "/v1/cluster");
    if (!body) return false;
    for (const std::string& name : unreachable_members(*body)) {
      const auto other = std::ranges::find(state.members, name, &DemoState::Member::name);
      if (other != state.members.end() && other->pid != 0 && !state.separates(member, *other))
        return false;
    }
  }
  return true;
}

}  // namespace ouro::cli
