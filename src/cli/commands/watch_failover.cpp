#include "cli/commands/watch_failover.hpp"

#include "cli/commands/command_set.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

/// The members in a /v1/ring document from `source`. Leaves out those that would downgrade TLS, and
/// the loopback addresses of another machine.
std::vector<client::Endpoint> usable_members(const Json& ring, const client::Endpoint& source) {
  std::vector<client::Endpoint> members;
  if (!ring.contains("nodes")) return members;
  for (const Json& node : ring.at("nodes")) {
    if (!node.contains("http") || !node.at("http").is_string()) continue;
    const auto parsed = client::parse_endpoints(node.at("http").get<std::string>());
    if (!parsed) continue;
    const client::Endpoint& member = parsed->front();
    if (source.tls && !member.tls) continue;
    if (cluster::is_loopback(member.host) && !cluster::is_loopback(source.host)) continue;
    members.push_back(member);
  }
  return members;
}

}  // namespace

WatchFailover::WatchFailover(Connection connection)
    : connection_(std::move(connection)),
      node_(connection_.nodes.front()),
      client_({node_}, connection_.credentials) {}

std::pair<std::string, std::string> WatchFailover::cluster_header() const {
  return {"Ouro-Cluster", cluster_id_.empty() ? "*" : cluster_id_};
}

void WatchFailover::adopt_cluster(const client::Answer& answer) {
  if (cluster_id_.empty()) cluster_id_ = answer.field("Ouro-Cluster");
}

void WatchFailover::discover() {
  using std::chrono::seconds;
  const auto now = std::chrono::steady_clock::now();
  if (!connection_.credentials.token.empty() || now < next_discovery_) return;
  next_discovery_ = now + (read_members() ? seconds(60) : seconds(5));
}

bool WatchFailover::advance() {
  const std::vector<client::Endpoint>& named = connection_.nodes;
  if (++position_ == named.size() && !members_.empty()) {
    connect_to(members_[next_member_++ % members_.size()]);
    if (read_members()) return false;
  }
  if (position_ >= named.size()) position_ = 0;
  connect_to(named[position_]);
  return position_ == 0;
}

void WatchFailover::connect_to(const client::Endpoint& node) {
  node_ = node;
  client_ = client::Client({node_}, connection_.credentials);
}

bool WatchFailover::read_members() {
  const Result<client::Answer> answer = client_.fetch("/v1/ring", std::chrono::seconds(1));
  if (!answer || !answer->ok()) return false;
  const Json ring = Json::parse(answer->body, nullptr, false);
  if (!ring.contains("cluster") || !ring.at("cluster").is_string()) return false;
  // Any address can lead to another cluster, for example through a tunnel.
  auto id = ring.at("cluster").get<std::string>();
  if (ring.contains("founding") && ring.at("founding").is_string())
    id += "." + ring.at("founding").get<std::string>();
  if (!cluster_id_.empty() && id != cluster_id_) return false;
  cluster_id_ = id;
  members_ = usable_members(ring, node_);
  for (const client::Endpoint& named : connection_.nodes)
    std::erase_if(members_, [&named](const auto& member) { return member.url() == named.url(); });
  return true;
}

}  // namespace ouro::cli
