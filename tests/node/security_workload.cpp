#include "tests/node/security_workload.hpp"

#include "base/check.hpp"
#include "node/peer_key_registry.hpp"
#include "runtime/coroutine.hpp"
#include "security/token.hpp"
#include "tests/node/keyed_world.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace ouro::node {

SecurityCounts& SecurityCounts::operator+=(const SecurityCounts& more) {
  renewals += more.renewals;
  banned_joins += more.banned_joins;
  served += more.served;
  unauthenticated += more.unauthenticated;
  forbidden += more.forbidden;
  return *this;
}

SecurityWorkload::SecurityWorkload(std::uint64_t seed, SimClusterOptions& options)
    : enabled_(seed % 4 >= 2), random_(~seed) {
  if (!enabled_) return;
  options.configure = [before = options.configure](NodeId machine, NodeConfig& config) {
    if (before) before(machine, config);
    config.access.mode = security::AuthMode::permissive;
    config.access.admin_token = security::token_digest_text(sim_admin_token());
  };
  options.wrap_world = [this](NodeId machine, World& world) -> World& {
    if (!keys_.contains(machine)) renew(machine);
    worlds_[machine] = keyed_world(world, keys_[machine]);
    return *worlds_[machine];
  };
}

void SecurityWorkload::renew(NodeId machine) {
  keys_[machine] = "key-" + std::to_string(++keys_issued_);
}

void SecurityWorkload::start(SimCluster& cluster, Duration time) {
  if (!enabled_) return;
  cluster_ = &cluster;
  access_.emplace(cluster, random_.next());
  spawn(change_access(cluster.clock().now() + time));
  spawn(change_keys(cluster.clock().now() + time));
}

void SecurityWorkload::spawn(Task<void> task) {
  ++tasks_;
  asio::co_spawn(cluster_->scheduler().get_executor(), std::move(task),
                 [this](const std::exception_ptr& escaped) {
                   check(escaped == nullptr);
                   --tasks_;
                 });
}

Task<void> SecurityWorkload::change_access(Instant end) {
  Clock& clock = cluster_->clock();
  while (clock.now() < end) {
    co_await access_->step();
    co_await sleep_until(clock, clock.now() + std::chrono::milliseconds(1 + random_.below(300)));
  }
}

Task<void> SecurityWorkload::change_keys(Instant end) {
  Clock& clock = cluster_->clock();
  while (clock.now() < end) {
    observe_bans();
    const bool rejoins = !banned_.empty() && random_.one_in(2);
    if (rejoins) {
      const auto chosen = static_cast<std::ptrdiff_t>(random_.below(banned_.size()));
      start_joiner(*std::next(banned_.begin(), chosen));
      ++counts_.banned_joins;
    } else {
      renew(cluster_->nodes()[random_.below(cluster_->nodes().size())]);
      ++counts_.renewals;
    }
    co_await sleep_until(clock, clock.now() + std::chrono::milliseconds(random_.below(3000)));
    if (rejoins) cluster_->kill(joiner_);
  }
}

void SecurityWorkload::observe_bans() {
  for (const NodeId machine : cluster_->serving())
    for (const auto& [key, owner] : peer_keys_of(*cluster_->state(machine)))
      if (owner.banned) banned_.insert(key);
}

void SecurityWorkload::start_joiner(const std::string& key) {
  if (joiner_ == NodeId{}) joiner_ = cluster_->add_machine();
  cluster_->wipe(joiner_);
  keys_[joiner_] = key;
  cluster_->start(joiner_);
}

void SecurityWorkload::verify_recorded_keys() {
  const auto is_recorded = [this](NodeId machine) {
    const std::shared_ptr<const cluster::State> state = cluster_->state(machine);
    const auto recorded = state->node_keys.find(cluster_->id_of(machine));
    return recorded != state->node_keys.end() && recorded->second == keys_[machine];
  };
  const auto all_recorded = [&] { return std::ranges::all_of(cluster_->serving(), is_recorded); };
  if (!cluster_->wait(std::chrono::seconds(60), all_recorded))
    wrong_.emplace_back("the current key of a node is not recorded long after healing");
}

void SecurityWorkload::verify_bans() {
  constexpr std::chrono::seconds join_timeout(60);
  const auto has_ended = [this] { return cluster_->ready(joiner_) || cluster_->failure(joiner_); };
  for (const std::string& key : banned_) {
    start_joiner(key);
    ++counts_.banned_joins;
    cluster_->wait(join_timeout, has_ended);
    const std::optional<Error>& failure = cluster_->failure(joiner_);
    if (!failure || failure->code != ErrorCode::denied)
      wrong_.push_back("a join with the banned " + key + " was not denied");
    cluster_->kill(joiner_);
  }
  const std::string host = cluster_->machine(joiner_).host();
  for (const NodeId machine : cluster_->serving()) {
    const std::shared_ptr<const cluster::State> state = cluster_->state(machine);
    for (const auto& [id, member] : state->members)
      if (member.host == host) wrong_.push_back(member.name + " joined with a banned key");
  }
  start_joiner("new-key");
  cluster_->wait(join_timeout, has_ended);
  if (!cluster_->ready(joiner_)) wrong_.emplace_back("a machine with a new key could not join");
}

std::vector<std::string> SecurityWorkload::verify() {
  if (!enabled_) return {};
  check(cluster_->wait(std::chrono::minutes(5), [this] { return tasks_ == 0; }));
  verify_recorded_keys();
  observe_bans();
  if (!banned_.empty()) verify_bans();
  std::ranges::move(access_->verify(), std::back_inserter(wrong_));
  return wrong_;
}

SecurityCounts SecurityWorkload::counts() const {
  SecurityCounts counts = counts_;
  if (!access_) return counts;
  std::map<unsigned, unsigned> decisions = access_->decisions();
  counts.served = decisions[200];
  counts.unauthenticated = decisions[401];
  counts.forbidden = decisions[403];
  return counts;
}

}  // namespace ouro::node
