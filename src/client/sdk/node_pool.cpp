#include "client/sdk/node_pool.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sdk {

bool is_loopback_host(std::string_view host) {
  return host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos);
}

NodePool::NodePool(std::vector<client::Endpoint> seeds)
    : seed_count_(seeds.size()), nodes_(std::move(seeds)) {}

std::optional<client::Endpoint> NodePool::pick(const std::set<std::string>& excluded) const {
  const std::lock_guard guard(mutex_);
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const client::Endpoint& node = nodes_[(current_ + i) % nodes_.size()];
    if (!excluded.contains(node.url())) return node;
  }
  return std::nullopt;
}

void NodePool::report_failure(const client::Endpoint& node) {
  const std::lock_guard guard(mutex_);
  // Another thread may have moved on already.
  if (nodes_[current_].url() == node.url()) current_ = (current_ + 1) % nodes_.size();
}

std::vector<client::Endpoint> NodePool::nodes() const {
  const std::lock_guard guard(mutex_);
  return nodes_;
}

void NodePool::set_members(const client::Endpoint& source,
                           const std::vector<client::Endpoint>& members) {
  const std::lock_guard guard(mutex_);
  const std::string in_use = nodes_[current_].url();
  nodes_.resize(seed_count_);
  std::set<std::string> urls;
  for (const client::Endpoint& seed : nodes_) urls.insert(seed.url());
  current_ = std::min(current_, seed_count_ - 1);
  for (const client::Endpoint& member : members) {
    if (source.tls && !member.tls) continue;
    if (is_loopback_host(member.host) && !is_loopback_host(source.host)) continue;
    if (!urls.insert(member.url()).second) continue;
    if (member.url() == in_use) current_ = nodes_.size();
    nodes_.push_back(member);
  }
  std::erase_if(idle_, [&urls](const auto& idle) { return !urls.contains(idle.first); });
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

net::HttpClient NodePool::take_connection(const client::Endpoint& node) {
  const std::lock_guard guard(mutex_);
  std::vector<net::HttpClient>& idle = idle_[node.url()];
  if (idle.empty()) return {};
  net::HttpClient connection = std::move(idle.back());
  idle.pop_back();
  return connection;
}

void NodePool::return_connection(const client::Endpoint& node, net::HttpClient connection) {
  const std::lock_guard guard(mutex_);
  std::vector<net::HttpClient>& idle = idle_[node.url()];
  if (idle.size() < idle_per_node_max) idle.push_back(std::move(connection));
}

}  // namespace ouro::sdk
