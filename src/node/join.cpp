#include "node/join.hpp"

#include "base/feature.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/state_view.hpp"
#include "kv/storage/tables.hpp"
#include "node/bootstrap/probe.hpp"
#include "node/bootstrap/prober.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr Duration contact_time = 8s;

Message own_request(cluster::MessageKind kind, cluster::CommandBody body, const Clock& clock) {
  return cluster::encode_request(kind, {std::move(body), {"the node itself", clock.wall()}});
}

}  // namespace

void stop_founding(NodeConfig& config) {
  add_founder_addresses(config.seeds, config);
  config.founding.reset();
  config.self = NodeId{};
  config.bootstrap_expect = 0;
}

Status settle_founding(NodeConfig& config, const Storage& storage) {
  if (!config.founding) return {};
  const auto known = cluster::read_identity(*storage.meta, system_table);
  if (!known) return known.error();
  if (!*known || (*known)->node == config.self) return {};
  // The successor of a listed founder has an id that is not in the list.
  const cluster::Settings& listed = *config.founding;
  if (listed.cluster == 0 ||
      (listed.cluster == (*known)->cluster &&
       std::ranges::count(listed.nodes, (*known)->node, &cluster::Node::id) == 0))
    stop_founding(config);
  return {};
}

Status check_config(const NodeConfig& config, const Storage& storage) {
  const auto known = cluster::read_identity(*storage.meta, system_table);
  if (!known) return known.error();
  if (config.founding) {
    cluster::Settings settings = *config.founding;
    if (settings.cluster == 0) settings.cluster = 1;  // drawn or read later
    const Result<cluster::State> state = cluster::found(settings);
    if (!state) return state.error();
    if (member(*state, config.self) == nullptr)
      return Error{ErrorCode::invalid_argument, "this node is not among the cluster's nodes"};
  } else if (!*known && config.bootstrap_expect > 0) {
    if (!config.name.empty())
      if (Status named = cluster::check_node_name(config.name); !named) return named;
    const bool has_region = !config.region.empty();
    if (has_region)
      if (Status named = cluster::check_region_name(config.region); !named) return named;
    const cluster::Seat seat{config.zone, config.weight};
    if (Status seated = cluster::check_seat(seat, has_region); !seated) return seated;
    return cluster::check_address(config.host, config.http_port, config.peer_port);
  } else if (!*known && config.seeds.empty()) {
    return Error{
        ErrorCode::invalid_argument,
        "the data directory is empty: specify a member with --join, or bootstrap a cluster"};
  }
  return {};
}

bool is_refusal(ErrorCode code) {
  return code == ErrorCode::invalid_argument || code == ErrorCode::not_found ||
         code == ErrorCode::exists || code == ErrorCode::denied || code == ErrorCode::unsupported;
}

cluster::Registration registration_of(const NodeConfig& config, const cluster::Identity& identity,
                                      std::uint64_t run) {
  cluster::Registration registration;
  registration.features = {feature_level_min, feature_level_max};
  registration.instance = identity.instance;
  registration.run = run;
  registration.boot = identity.boot;
  registration.host = config.host;
  registration.http_port = config.http_port;
  registration.peer_port = config.peer_port;
  return registration;
}

PeerIdentity peer_identity_of(const cluster::Identity& identity) {
  return {identity.founding != 0 ? identity.founding : identity.cluster, identity.node,
          identity.boot};
}

void add_founder_addresses(std::vector<Seed>& addresses, const NodeConfig& config) {
  if (!config.founding) return;
  for (const cluster::Node& founder : config.founding->nodes)
    if (founder.id != config.self) add_address(addresses, {founder.host, founder.peer_port});
}

Task<Result<cluster::Welcome>> join_through(Loop& loop, std::vector<Seed> members,
                                            const NodeConfig& config, cluster::Identity identity,
                                            std::uint64_t run) {
  cluster::Join wish{
      registration_of(config, identity, run), config.name, {config.zone, config.weight}};
  wish.region = config.region;
  const Message request = own_request(cluster::MessageKind::join, wish, loop.clock());
  Error failure{ErrorCode::unreachable, "no member is known"};
  ContactFailures failures;
  for (const Seed& member : members) {
    const Instant deadline = loop.clock().now() + contact_time;
    const auto reply = co_await loop.peers().introduce(member.host, member.port, request, deadline);
    Result<cluster::Welcome> welcome = reply ? cluster::decode_welcome(*reply) : reply.error();
    if (welcome || is_refusal(welcome.error().code)) co_return welcome;
    if (failure.code != ErrorCode::busy) failure = welcome.error();
    failures.add(member, welcome.error());
  }
  if (failure.code != ErrorCode::busy && !members.empty()) failure.message = failures.text();
  co_return failure;
}

Task<Status> register_through(Loop& loop, std::vector<PeerAddress> members,
                              const NodeConfig& config, cluster::Identity identity,
                              std::uint64_t run) {
  const cluster::Register wish{identity.node, registration_of(config, identity, run),
                               identity.earlier_boots};
  const Message request = own_request(cluster::MessageKind::relay, wish, loop.clock());
  Error failure{ErrorCode::unreachable, "no member is known"};
  for (const PeerAddress& member : members) {
    const Instant deadline = loop.clock().now() + contact_time;
    const auto reply =
        co_await loop.peers().call(member.node, PeerLane::control, request, deadline);
    const Result<cluster::Applied> done = reply ? cluster::decode_outcome(*reply) : reply.error();
    if (done) co_return Status();
    failure = done.error();
    if (is_refusal(failure.code)) break;
  }
  co_return failure;
}

Result<cluster::Identity> resume_identity(World& world, Storage& storage,
                                          const NodeConfig& config) {
  const WallTime wall = world.control().clock().wall();
  const std::uint64_t cluster = config.founding ? config.founding->cluster : 0;
  const auto identity = cluster::begin_run(*storage.meta, system_table, cluster, config.self, wall);
  if (!identity) return identity.error();
  const Status claimed = check_claim(*storage.data, kv::clocks_table, *identity);
  if (!claimed) return claimed.error();
  return *identity;
}

}  // namespace ouro::node
