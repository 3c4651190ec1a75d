#include "client/sdk/router.hpp"

#include "client/sdk/node_pool.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::sdk {
namespace {

constexpr Milliseconds suspension_min = std::chrono::seconds(5);
constexpr Milliseconds metadata_spread_time = std::chrono::seconds(2);
constexpr unsigned suspension_doublings_max = 6;

bool same_address(const client::Endpoint& a, const client::Endpoint& b) {
  return a.port == b.port && a.tls == b.tls && a.host == b.host;
}

/// Whether the node that responded reaches none of the others.
bool is_isolated(const Topology& topology) {
  return topology.members.size() > 1 &&
         std::ranges::count_if(topology.members, &ClusterMember::reachable) <= 1;
}

}  // namespace

void Router::Backoff::extend(TimePoint now) {
  until = now + suspension_min * (1 << std::min(failures++, suspension_doublings_max));
}

Router::Router(std::vector<client::Endpoint> seeds, std::string region, std::size_t offset)
    : seeds_(std::move(seeds)),
      region_is_given_(!region.empty()),
      offset_(offset),
      home_(std::move(region)),
      turn_(offset) {}

void Router::set_topology(const Topology& topology) {
  const std::lock_guard guard(mutex_);
  if (!region_is_given_ &&
      std::ranges::count(topology.members, home_, &ClusterMember::region) == 0) {
    home_ = topology.region;
    home_source_ = topology.source;
  }
  const bool regions_matter = region_is_given_ || topology.has_regions();
  const std::map<std::string, Candidate> before = std::exchange(candidates_, {});
  home_members_.clear();
  for (const ClusterMember& member : topology.members) {
    if (member.region != home_ || !member.reachable ||
        !is_safe_member(topology.source, member.node))
      continue;
    if (regions_matter) home_members_.push_back(member.node);
    if (!member.owns_data) continue;
    const auto known = before.find(member.name);
    const bool is_known = known != before.end() && same_address(known->second.node, member.node);
    candidates_[member.name] = is_known ? known->second : Candidate{member.node};
  }
  if (!topology.read_only) note_writable(topology.source);
}

std::vector<client::Endpoint> Router::preferred() const {
  const std::lock_guard guard(mutex_);
  if (region_is_given_) return home_members_;
  if (!has_writable_seed_ || home_members_.empty()) return {};
  if (reaches_members_) return home_members_;
  return {home_source_};
}

bool Router::has_choice() const {
  const std::lock_guard guard(mutex_);
  return has_writable_seed_ && reaches_members_ && candidates_.size() > 1;
}

std::optional<Router::Choice> Router::choose(const Route& route, const RoutingTable* table,
                                             bool may_probe, TimePoint now) {
  const std::lock_guard guard(mutex_);
  if (route.kind == Route::Kind::none || route.kind == Route::Kind::change) return std::nullopt;
  if (!has_writable_seed_ || now < paused_until_) return std::nullopt;
  const bool probes = may_probe && (probe_succeeded_ || now >= all_probes_.until);
  std::vector<Candidate*> usable;
  const auto consider = [&](Candidate& each) {
    if (each.verified || (probes && now >= each.probes.until)) usable.push_back(&each);
  };
  std::size_t position = 0;
  if (table != nullptr && route.has_key()) {
    for (const std::size_t replica : table->replicas_of(route.key))
      if (const auto found = candidates_.find(table->nodes[replica]); found != candidates_.end())
        consider(found->second);
    if (route.kind == Route::Kind::read && table->reads_any) position = offset_;
  }
  if (usable.empty()) {
    for (auto& entry : candidates_) consider(entry.second);
    position = route.kind == Route::Kind::pinned ? offset_ : turn_++;
  }
  if (usable.empty()) return std::nullopt;
  Candidate& chosen = *usable[position % usable.size()];
  if (!chosen.verified) {
    // The probe counts as failed until it succeeds, so that concurrent requests do not repeat it.
    chosen.probes.extend(now);
    all_probes_.extend(now);
  }
  return Choice{chosen.node, !chosen.verified};
}

bool Router::report_probe(const client::Endpoint& node, const Topology& seen) {
  const std::lock_guard guard(mutex_);
  probe_succeeded_ = true;
  if (seen.read_only || is_isolated(seen)) return false;
  note_writable(node);
  return true;
}

void Router::report_response(const client::Endpoint& node, bool read_only, TimePoint now) {
  const std::lock_guard guard(mutex_);
  if (read_only) return suspend(node, now);
  note_writable(node);
  if (Candidate* const candidate = candidate_at(node)) candidate->probes = {};
}

void Router::report_failure(const client::Endpoint& node, TimePoint now) {
  const std::lock_guard guard(mutex_);
  suspend(node, now);
}

void Router::report_change(TimePoint now) {
  const std::lock_guard guard(mutex_);
  paused_until_ = now + metadata_spread_time;
}

Router::Candidate* Router::candidate_at(const client::Endpoint& node) {
  for (auto& entry : candidates_)
    if (same_address(entry.second.node, node)) return &entry.second;
  return nullptr;
}

void Router::note_writable(const client::Endpoint& node) {
  const auto is_node = [&node](const client::Endpoint& seed) { return same_address(seed, node); };
  has_writable_seed_ = has_writable_seed_ || std::ranges::any_of(seeds_, is_node);
  if (Candidate* const candidate = candidate_at(node))
    candidate->verified = reaches_members_ = true;
}

void Router::suspend(const client::Endpoint& node, TimePoint now) {
  Candidate* const candidate = candidate_at(node);
  if (candidate == nullptr) return;
  candidate->verified = false;
  if (now >= candidate->probes.until) candidate->probes.extend(now);
}

}  // namespace ouro::sdk
