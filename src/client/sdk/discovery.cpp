#include "client/sdk/discovery.hpp"

#include "base/text.hpp"
#include "client/sdk/json_codec.hpp"
#include "net/os/system_random.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <utility>

namespace ouro::sdk {
namespace {

constexpr Milliseconds discovery_interval = std::chrono::seconds(60);
constexpr Milliseconds discovery_retry_interval = std::chrono::seconds(5);
constexpr Milliseconds discovery_timeout = std::chrono::seconds(2);
/// A region must be this much nearer than one that is listed before it, so that clients with the
/// same seeds agree.
constexpr Milliseconds distance_margin{5};

/// Enough to connect to a node at this distance, with TLS.
Milliseconds connect_timeout(Milliseconds round_trip) {
  return std::min(discovery_timeout, Milliseconds(250) + 4 * round_trip);
}

bool is_read_only(const net::HttpClientResponse& response) {
  return response.field("Ouro-Access") == "read";
}

bool is_wrong_cluster(const net::HttpClientResponse& response) {
  return response.status == 421 &&
         decode_error(response.status, response.body).code == "wrong_cluster";
}

std::string sorted_urls(const std::vector<client::Endpoint>& nodes) {
  std::set<std::string> urls;
  for (const client::Endpoint& node : nodes) urls.insert(node.url());
  std::string text;
  for (const std::string& url : urls) text.append(text.empty() ? "" : ", ").append(url);
  return text;
}

/// The request was sent, and got no response.
bool is_dropped(const Error& error) {
  return error.code == ErrorCode::timeout || error.code == ErrorCode::connection_lost;
}

}  // namespace

Discovery::Discovery(const ClientOptions& options, std::vector<client::Endpoint> seeds,
                     NodePool& pool)
    : options_(options),
      pool_(pool),
      router_(std::move(seeds), options.region, net::SystemRandom().next()),
      bootstrapped_(!needs_bootstrap()) {}

bool Discovery::needs_bootstrap() const {
  return options_.discover && (router_.seeds().size() > 1 || !options_.region.empty());
}

Result<Discovery::Sample> Discovery::sample(const Call& call, const client::Endpoint& node,
                                            Milliseconds timeout) {
  const TimePoint start = std::chrono::steady_clock::now();
  const Result<net::HttpClientResponse> response = call.get(node, topology_path, timeout);
  if (!response) return response.error();
  if (response->status >= 500) return Error{ErrorCode::busy, "the node is unavailable"};
  if (is_wrong_cluster(*response))
    return Error{ErrorCode::not_found, "the node is in another cluster"};
  const auto time = std::chrono::round<Milliseconds>(std::chrono::steady_clock::now() - start);
  Outcome<Topology> topology = decode_topology(response->body);
  if (!topology) return Error{ErrorCode::denied, topology.error().message};
  topology->source = node;
  topology->region = response->field("Ouro-Region");
  topology->read_only = is_read_only(*response);
  topology->may_route = response->field("Ouro-Routes") == "allowed";
  return Sample{*std::move(topology), time};
}

void Discovery::bootstrap(const Call& call) {
  if (bootstrapped_ || call.urgent) return;
  const std::optional<Limiter::Permit> turn = bootstrap_turn_.acquire(call.deadline);
  if (!turn || bootstrapped_ ||
      !pool_.claim_discovery(std::chrono::steady_clock::now(), discovery_retry_interval))
    return;
  for (const client::Endpoint& seed : pool_.nodes()) {
    const Result<Sample> first = sample(call, seed, discovery_timeout);
    if (first) {
      const bool chooses = options_.region.empty() && first->topology.has_regions();
      const Sample nearest = chooses ? nearest_seed(call, *first) : *first;
      pool_.prefer({nearest.topology.source});
      adopt(nearest);
      bootstrapped_ = true;
      return;
    }
    if (first.error().code == ErrorCode::denied) break;  // the call will report why
    if (options_.log)
      options_.log(LogLevel::warning, "GET /v1/ring failed on " + seed.url() + ": " +
                                          std::string(name(first.error().code)));
    pool_.report_failure(seed);
    if (std::chrono::steady_clock::now() >= call.deadline) break;
  }
  pool_.schedule_discovery(std::chrono::steady_clock::now() + discovery_retry_interval);
}

Discovery::Sample Discovery::nearest_seed(const Call& call, const Sample& first) const {
  std::optional<Sample> nearest;
  std::set<std::string> measured;  // regions
  for (const client::Endpoint& seed : router_.seeds()) {
    const ClusterMember* const member = first.topology.member_at(seed);
    if (member != nullptr && (measured.contains(member->region) || !member->owns_data)) continue;
    if (std::chrono::steady_clock::now() >= call.deadline) return first;
    // The first request also opens the connection.
    const Result<Sample> cold = sample(call, seed, connect_timeout(first.time));
    if (!cold || !measured.insert(cold->topology.region).second) continue;
    const Result<Sample> warm = sample(call, seed, connect_timeout(first.time));
    const Sample& best = warm && warm->time < cold->time ? *warm : *cold;
    if (!nearest || best.time + distance_margin < nearest->time) nearest = best;
  }
  // The first seed was drawn at random, which spreads the clients of a region.
  return nearest && nearest->topology.region != first.topology.region ? *nearest : first;
}

void Discovery::adopt(const Sample& latest) {
  const TimePoint now = std::chrono::steady_clock::now();
  const Topology& topology = latest.topology;
  std::vector<client::Endpoint> members;
  members.reserve(topology.members.size());
  for (const ClusterMember& member : topology.members) members.push_back(member.node);
  const std::string before = sorted_urls(pool_.nodes());
  round_trip_ = latest.time;
  pool_.set_members(topology.source, shuffled(std::move(members)));
  router_.set_topology(topology);
  tables_.expire(topology.may_route, now);
  const std::vector<client::Endpoint> preferred = router_.preferred();
  pool_.prefer(preferred);
  pool_.schedule_discovery(now + discovery_interval);
  if (!options_.log) return;
  if (!options_.region.empty() && preferred.empty())
    options_.log(LogLevel::warning, "no reachable node is in region " + options_.region);
  if (const std::string after = sorted_urls(pool_.nodes()); after != before)
    options_.log(LogLevel::info, "the nodes are now " + after);
}

std::optional<client::Endpoint> Discovery::route(const Call& call) {
  if (!options_.discover || !options_.routing || pool_.has_left_preferred()) return std::nullopt;
  const std::shared_ptr<const RoutingTable> table = tables_.find(call.route.bucket);
  const TimePoint now = std::chrono::steady_clock::now();
  std::optional<Router::Choice> choice = router_.choose(call.route, table.get(), !call.urgent, now);
  if (choice && choice->needs_probe) {
    const Result<Sample> seen = sample(call, choice->node, connect_timeout(round_trip_));
    if (seen && router_.report_probe(choice->node, seen->topology))
      pool_.prefer(router_.preferred());
    else
      choice = router_.choose(call.route, table.get(), false, now);
  }
  if (!choice) return std::nullopt;
  return std::move(choice->node);
}

void Discovery::report_response(const Call& call, const client::Endpoint& node,
                                const net::HttpClientResponse& response) {
  if (!options_.discover) return;
  const TimePoint now = std::chrono::steady_clock::now();
  // A rejection does not say whether the node is read-only.
  const bool served = response.status <= 300 || !response.field("Ouro-Epoch").empty();
  if (served) {
    bootstrapped_ = true;
    router_.report_response(node, is_read_only(response), now);
  }
  if (call.route.kind == Route::Kind::change) router_.report_change(now);
  if (call.urgent) return;
  if (pool_.claim_discovery(now, discovery_retry_interval)) {
    refresh_members(call, node);
  } else if (served && options_.routing && call.route.has_key() && router_.has_choice()) {
    refresh_table(call, node, response);
  }
}

void Discovery::refresh_members(const Call& call, const client::Endpoint& node) {
  const Result<Sample> latest = sample(call, node, discovery_timeout);
  const bool dropped = !latest && is_dropped(latest.error());
  const bool was_dropped = was_dropped_.exchange(dropped);
  if (latest)
    adopt(*latest);
  else if (latest.error().code == ErrorCode::not_found)
    call.report_wrong_cluster(node);
  else if (was_dropped && dropped)  // a proxy seems to drop the path, and each try delays a call
    pool_.schedule_discovery(std::chrono::steady_clock::now() + discovery_interval);
}

void Discovery::refresh_table(const Call& call, const client::Endpoint& node,
                              const net::HttpClientResponse& response) {
  const std::string& bucket = call.route.bucket;
  const auto epoch = parse_integer<std::uint64_t>(response.field("Ouro-Epoch")).value_or(0);
  if (!tables_.claim_fetch(bucket, epoch, std::chrono::steady_clock::now())) return;
  // After a failure the old table remains, because a wrong guess is only forwarded.
  const auto fetched = call.get(node, "/v1/ring/routes/" + bucket, discovery_timeout);
  if (!fetched || fetched->status != 200) return;
  if (Outcome<RoutingTable> table = decode_routing_table(fetched->body))
    tables_.store(bucket, *std::move(table));
}

void Discovery::report_failure(const client::Endpoint& node) {
  router_.report_failure(node, std::chrono::steady_clock::now());
}

bool Discovery::seeds_have_changed_cluster(const Call& call) const {
  std::size_t changed = 0;
  for (const client::Endpoint& seed : router_.seeds()) {
    const Result<Sample> seen = sample(call, seed, discovery_timeout);
    if (seen) return false;
    const ErrorCode code = seen.error().code;
    const bool rejected = code == ErrorCode::denied || code == ErrorCode::corruption;
    if (rejected || is_dropped(seen.error())) {
      const auto probed = call.get(seed, cluster_probe_path, discovery_timeout);
      if (probed && is_wrong_cluster(*probed))
        ++changed;
      else if (rejected || (probed && probed->status < 500))
        return false;
    } else if (code == ErrorCode::not_found) {
      ++changed;
    }
  }
  return 2 * changed > router_.seeds().size();
}

void Discovery::reset() {
  const TimePoint now = std::chrono::steady_clock::now();
  router_.set_topology({.read_only = true});
  tables_.expire(false, now);
  pool_.set_members({}, {});
  pool_.prefer({});
  pool_.schedule_discovery(now);
  bootstrapped_ = !needs_bootstrap();
}

}  // namespace ouro::sdk
