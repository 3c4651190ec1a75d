#include "node/strong/shard_grower.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/apply/apply.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/reply.hpp"
#include "strong/growth_status.hpp"

#include <algorithm>
#include <memory>
#include <vector>

namespace ouro::node {
namespace {

constexpr Duration growth_check_interval = std::chrono::seconds(10);
constexpr Duration growth_request_time = std::chrono::seconds(2);

bool may_need_doubling(const cluster::State& state, const std::string& name) {
  const cluster::StrongBucket& bucket = state.strong.at(name);
  if (bucket.phase != cluster::StrongPhase::active || bucket.is_growing()) return false;
  const cluster::BucketProperties& properties = state.buckets.at(name).properties;
  return properties.shard_mib != 0 || bucket.count() < properties.shards;
}

bool any_may_need_doubling(const cluster::State& state) {
  return std::ranges::any_of(
      state.strong, [&state](const auto& entry) { return may_need_doubling(state, entry.first); });
}

/// Why the metadata would refuse the doubling, if it would.
std::optional<api::NodeFault> growth_fault(cluster::State trial, const cluster::GrowShards& grow) {
  const Result<cluster::Applied> tried = cluster::apply(trial, {grow, {}});
  if (tried) return std::nullopt;
  return api::NodeFault{
      "shard_growth_blocked",
      "cannot double the shards of bucket " + grow.name + ": " + tried.error().message,
      shell_command(with_operands({"ouro", "bucket", "shards"}, {grow.name}))};
}

}  // namespace

ShardGrower::ShardGrower(Parts parts)
    : Worker("shard_growth", parts.world.control(), growth_check_interval),
      parts_(std::move(parts)) {}

void ShardGrower::refresh() {
  if (!running() && any_may_need_doubling(*parts_.administration.state())) start();
}

Task<WorkerStep> ShardGrower::step() {
  const std::shared_ptr<const cluster::State> state = parts_.administration.state();
  const std::set<Layout> oversized_before = std::exchange(oversized_, {});
  std::optional<api::NodeFault> fault;
  Status outcome;
  for (const auto& [name, bucket] : state->strong) {
    if (closing() || !parts_.leads()) break;
    if (!may_need_doubling(*state, name)) continue;
    const cluster::BucketProperties& properties = state->buckets.at(name).properties;
    if (bucket.count() >= properties.shards) {
      const bool oversized = co_await is_oversized(name, properties.shard_mib);
      if (!oversized) continue;
      // Sizes lag behind a split, and a doubling cannot be undone, so two checks must agree.
      const Layout layout(bucket.first_era, bucket.count());
      oversized_.insert(layout);
      if (!oversized_before.contains(layout)) continue;
    }
    cluster::GrowShards command{name, bucket.first_era, bucket.count()};
    if (auto blocked = growth_fault(*state, command)) {
      fault = std::move(blocked);
    } else if (cluster::bucket(*parts_.administration.state(), name) == properties) {
      const Status begun = co_await grow(std::move(command));
      if (!begun) outcome = begun;
    }
  }
  fault_ = std::move(fault);
  if (!any_may_need_doubling(*state)) co_return WorkerStep::finished();
  co_return WorkerStep::of(outcome, growth_check_interval);
}

Task<bool> ShardGrower::is_oversized(std::string bucket, std::uint32_t shard_mib) {
  const Instant deadline = parts_.world.control().clock().now() + growth_request_time;
  auto survey = on_executor(parts_.world.loop(0).executor(),
                            parts_.admin.status({std::move(bucket), {}, deadline}));
  const Result<std::vector<strong::ShardStatus>> shards = co_await std::move(survey);
  // The only error is that the bucket was dropped.
  const bool oversized = shards && strong::has_outgrown(*shards, shard_mib);
  co_return oversized;
}

Task<Status> ShardGrower::grow(cluster::GrowShards command) {
  const Instant deadline = parts_.world.control().clock().now() + growth_request_time;
  auto proposal =
      parts_.administration.carry_out(std::move(command), "the metadata leader", deadline);
  const Result<cluster::Applied> applied = co_await std::move(proposal);
  if (!applied) co_return applied.error();
  co_return Status();
}

}  // namespace ouro::node
