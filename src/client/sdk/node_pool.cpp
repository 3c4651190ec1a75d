#include "client/sdk/node_pool.hpp"

#include "net/os/system_random.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sdk {

bool is_loopback_host(std::string_view host) {
  return host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos);
}

bool is_safe_member(const client::Endpoint& source, const client::Endpoint& member) {
  return (member.tls || !source.tls) &&
         (is_loopback_host(source.host) || !is_loopback_host(member.host));
}

std::vector<client::Endpoint> shuffled(std::vector<client::Endpoint> nodes) {
  net::SystemRandom random;
  for (std::size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[random.below(i)]);
  return nodes;
}

NodePool::NodePool(std::vector<client::Endpoint> seeds, std::size_t idle_per_node_max)
    : idle_per_node_max_(idle_per_node_max), nodes_(std::move(seeds)) {
  for (const client::Endpoint& seed : nodes_) seed_ids_.insert(seed.id());
}

std::optional<client::Endpoint> NodePool::pick(const std::set<std::string>& excluded,
                                               const std::multiset<std::string>& failed_on) const {
  const std::lock_guard guard(mutex_);
  std::optional<client::Endpoint> best;
  for (const client::Endpoint& node : nodes_) {
    const std::string id = node.id();
    if (excluded.contains(id)) continue;
    if (best && preferred_.contains(best->id()) && !preferred_.contains(id)) continue;
    if (!failed_on.contains(id)) return node;
    if (!best || failed_on.count(id) < failed_on.count(best->id())) best = node;
  }
  return best;
}

void NodePool::report_failure(const client::Endpoint& node) {
  const std::lock_guard guard(mutex_);
  const auto failed = std::ranges::find(nodes_, node.id(), &client::Endpoint::id);
  if (failed != nodes_.end()) std::rotate(failed, failed + 1, nodes_.end());
  if (preferred_.contains(node.id())) failed_.insert(node.id());
  order_by_preference();
}

void NodePool::report_success() {
  const std::lock_guard guard(mutex_);
  // A success elsewhere does not show that the preferred nodes are back.
  if (!failed_.empty() && preferred_.contains(nodes_.front().id())) failed_.clear();
}

void NodePool::prefer(const std::vector<client::Endpoint>& nodes) {
  const std::lock_guard guard(mutex_);
  preferred_.clear();
  failed_.clear();
  for (const client::Endpoint& node : nodes) preferred_.insert(node.id());
  order_by_preference();
}

bool NodePool::has_left_preferred() const {
  const std::lock_guard guard(mutex_);
  return !preferred_.empty() && !preferred_.contains(nodes_.front().id());
}

void NodePool::order_by_preference() {
  if (preferred_.empty()) return;
  std::ranges::stable_partition(nodes_, [this](const client::Endpoint& node) {
    return preferred_.contains(node.id()) && !failed_.contains(node.id());
  });
}

std::vector<client::Endpoint> NodePool::nodes() const {
  const std::lock_guard guard(mutex_);
  return nodes_;
}

void NodePool::report_responsive(const client::Endpoint& node, bool responsive) {
  const std::lock_guard guard(mutex_);
  if (responsive)
    unresponsive_.erase(node.id());
  else
    unresponsive_.insert(node.id());
}

std::vector<client::Endpoint> NodePool::failover_order(std::size_t first) const {
  const std::lock_guard guard(mutex_);
  std::vector<client::Endpoint> order = nodes_;
  const auto end = std::stable_partition(order.begin(), order.end(), [this](const auto& node) {
    return !unresponsive_.contains(node.id());
  });
  if (const auto count = end - order.begin(); count > 0)
    std::rotate(order.begin(), order.begin() + static_cast<std::ptrdiff_t>(first) % count, end);
  return order;
}

void NodePool::set_members(const client::Endpoint& source,
                           const std::vector<client::Endpoint>& members) {
  const std::lock_guard guard(mutex_);
  std::set<std::string> listed;
  for (const client::Endpoint& node : nodes_) listed.insert(node.id());
  std::set<std::string> ids = seed_ids_;
  for (const client::Endpoint& member : members) {
    if (!is_safe_member(source, member)) continue;
    if (ids.insert(member.id()).second && !listed.contains(member.id())) nodes_.push_back(member);
  }
  std::erase_if(nodes_, [&ids](const auto& node) { return !ids.contains(node.id()); });
  std::erase_if(connections_, [&ids](const auto& entry) { return !ids.contains(entry.first); });
}

bool NodePool::claim_discovery(TimePoint now, Milliseconds interval) {
  const std::lock_guard guard(mutex_);
  if (now < next_discovery_) return false;
  next_discovery_ = now + interval;
  return true;
}

void NodePool::schedule_discovery(TimePoint when) {
  const std::lock_guard guard(mutex_);
  next_discovery_ = when;
}

NodePool::Connection NodePool::take_connection(const client::Endpoint& node, bool fresh) {
  const std::lock_guard guard(mutex_);
  Connections& connections = connections_[node.id()];
  while (!fresh && !connections.idle.empty()) {
    Connection connection = std::move(connections.idle.back());
    connections.idle.pop_back();
    if (connection.http.get_deleter().owner.is_current()) return connection;
  }
  return {ProcessLocal<net::HttpClient>(new net::HttpClient()), connections.generation};
}

void NodePool::return_connection(const client::Endpoint& node, Connection connection) {
  const std::lock_guard guard(mutex_);
  Connections& connections = connections_[node.id()];
  if (connection.generation == connections.generation &&
      connections.idle.size() < idle_per_node_max_)
    connections.idle.push_back(std::move(connection));
  std::size_t total = 0;
  std::vector<Connection>* largest = &connections.idle;
  for (auto& [id, each] : connections_) {
    total += each.idle.size();
    if (each.idle.size() > largest->size()) largest = &each.idle;
  }
  if ((total + 1) / 2 > idle_per_node_max_ && largest->size() > 1) largest->erase(largest->begin());
}

void NodePool::drop_connections(const client::Endpoint& node, TimePoint now) {
  std::vector<Connection> dropped;  // closed after the mutex is released
  const std::lock_guard guard(mutex_);
  Connections& connections = connections_[node.id()];
  if (now < connections.next_drop) return;
  connections.next_drop = now + drop_interval;
  ++connections.generation;
  dropped.swap(connections.idle);
}

void NodePool::close_connections() {
  const std::lock_guard guard(mutex_);
  for (auto& [id, connections] : connections_) {
    ++connections.generation;
    connections.idle.clear();
  }
}

}  // namespace ouro::sdk
