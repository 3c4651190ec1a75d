#include "strong/routing/shard_admin.hpp"

#include "cluster/fan_out.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration census_time = std::chrono::seconds(2);
constexpr Duration suspension_time = std::chrono::seconds(4);
constexpr Duration announcement_time = std::chrono::seconds(1);
constexpr Duration admin_poll = std::chrono::milliseconds(50);
/// A voter lags if it takes longer than this to get what its leader has.
constexpr Duration lag_tolerance = std::chrono::milliseconds(500);

Task<Result<SharedBytes>> result_of(Task<ShardReply> call) {
  ShardReply reply = co_await std::move(call);
  co_return std::move(reply.result);
}

/// Null unless the bucket has shards.
const cluster::StrongBucket* sharded_bucket(const cluster::State& state, const std::string& name) {
  const auto at = state.strong.find(name);
  return at == state.strong.end() || at->second.shards.empty() ? nullptr : &at->second;
}

Error not_sharded(const std::string& name) {
  return {ErrorCode::not_found, "there is no strong bucket " + name};
}

Result<cluster::RecoverShards> plan_recovery(const cluster::State& state, const std::string& name,
                                             const Census& census) {
  const cluster::StrongBucket& bucket = state.strong.at(name);
  cluster::RecoverShards command{name, bucket.era};
  for (unsigned shard = 0; shard < bucket.shards.size(); ++shard) {
    const auto survivor = choose_survivor(state, bucket, shard, census);
    if (!survivor) return survivor.error();
    if (*survivor) command.survivors[shard] = **survivor;
  }
  return command;
}

/// Whether all nodes were searched. Error exists if the bucket has keys.
Task<Result<bool>> check_empty(std::string bucket, const KeyCheck& has_keys) {
  const Result<cluster::BucketContent> found = co_await has_keys();
  if (!found) co_return found.error();
  if (*found != cluster::BucketContent::some) co_return *found == cluster::BucketContent::nothing;
  co_return Error{ErrorCode::exists, "bucket " + bucket +
                                         " has keys, and only an empty bucket can become strong: "
                                         "drop it first, or keep the keys with: " +
                                         cluster::convert_command(bucket)};
}

}  // namespace

ShardAdmin::ShardAdmin(ShardEndpoint& endpoint, cluster::Administration& administration)
    : endpoint_(endpoint),
      administration_(administration),
      clock_(endpoint.parts().loop.clock()),
      nursery_(endpoint.parts().loop.executor(), clock_) {}

Task<void> ShardAdmin::close() {
  closing_ = true;
  return nursery_.close();
}

Instant ShardAdmin::soon(const AdminRequest& request, Duration time) const {
  return std::min(request.deadline, clock_.now() + time);
}

Task<Result<Epoch>> ShardAdmin::propose(const AdminRequest& request, cluster::CommandBody command) {
  auto proposal = administration_.carry_out(std::move(command), request.who, request.deadline);
  const Result<cluster::Applied> applied = co_await std::move(proposal);
  if (!applied) co_return applied.error();
  co_return applied->epoch;
}

// A node that has not answered by the deadline is left out.
Task<ShardAdmin::Replies> ShardAdmin::ask_all(std::set<NodeId> nodes, Message request,
                                              Instant deadline) {
  const ShardEndpoint::Parts& parts = endpoint_.parts();
  cluster::FanOut<SharedBytes> fan_out(parts.loop, nursery_, parts.self, deadline);
  for (const NodeId node : nodes)
    fan_out.start(node, result_of(endpoint_.ask(node, request, deadline)));
  const cluster::WaitPolicy for_all;
  co_await fan_out.wait(for_all);
  Replies replies;
  for (auto& response : fan_out.take()) replies[response.node].result = std::move(response.reply);
  co_return replies;
}

Task<Result<bool>> ShardAdmin::pass_barrier(EpochBarrier barrier, Instant deadline) {
  const std::shared_ptr<const cluster::State> state = administration_.state();
  const ShardEndpoint::Parts& parts = endpoint_.parts();
  std::set<NodeId> members;
  bool all = true;
  for (const auto& [node, member] : state->members) {
    if (member.lost) continue;
    if (node == parts.self || parts.loop.peers().reachable(node))
      members.insert(node);
    else
      all = false;
  }
  const Replies replies = co_await ask_all(members, to_message(barrier), deadline);
  for (const NodeId node : members) {
    const auto reply = replies.find(node);
    if (reply != replies.end() && reply->second.result) continue;
    const std::string why =
        reply == replies.end() ? "it does not respond" : reply->second.result.error().message;
    co_return Error{ErrorCode::busy, "creating a strong bucket needs every reachable member, and " +
                                         cluster::title(*state, node) + " is not ready (" + why +
                                         "): try again"};
  }
  co_return all;
}

Task<std::set<NodeId>> ShardAdmin::drain(Epoch epoch, Instant deadline) {
  const std::shared_ptr<const cluster::State> state = administration_.state();
  const ShardEndpoint::Parts& parts = endpoint_.parts();
  std::set<NodeId> members;
  for (const auto& [node, member] : state->members)
    if (!member.lost && (node == parts.self || parts.loop.peers().reachable(node)))
      members.insert(node);
  const EpochBarrier barrier{epoch, true};
  const Replies replies = co_await ask_all(members, to_message(barrier), deadline);
  std::erase_if(members, [&replies](NodeId node) {
    return !replies.contains(node) || !replies.at(node).result;
  });
  co_return members;
}

Task<Census> ShardAdmin::take_census(const cluster::StrongBucket& bucket, Instant deadline) {
  const ShardEndpoint::Parts& parts = endpoint_.parts();
  std::set<NodeId> nodes;
  for (const cluster::ShardPlacement& shard : bucket.shards)
    for (const NodeId node : shard.replicas)
      if (node == parts.self || parts.loop.peers().reachable(node)) nodes.insert(node);
  return survey_nodes(std::move(nodes), bucket.first_era, deadline);
}

Task<Census> ShardAdmin::survey_nodes(std::set<NodeId> nodes, Era bucket, Instant deadline) {
  const Replies replies = co_await ask_all(std::move(nodes), survey_message(bucket), deadline);
  Census census;
  for (const auto& [node, reply] : replies)
    if (reply.result)
      if (auto surveys = decode_surveys(*reply.result)) census[node] = std::move(*surveys);
  co_return census;
}

Task<Status> ShardAdmin::create(AdminRequest request, cluster::BucketProperties properties,
                                KeyCheck has_keys) {
  cluster::CreateStrong step{request.bucket, cluster::CreateStep::suspend, 0, std::move(properties),
                             request.basis};
  {
    // A request that breaks a rule says so, whatever the bucket holds.
    cluster::State trial = *administration_.state();
    const cluster::Command command{step, {}};
    if (const auto tried = cluster::apply(trial, command); !tried) co_return tried.error();
  }
  const Result<bool> empty = co_await check_empty(request.bucket, has_keys);
  if (!empty) co_return empty.error();
  const Result<Epoch> suspended = co_await propose(request, step);
  if (!suspended) co_return suspended.error();
  step.since = *suspended;
  step.basis = 0;
  const Result<Epoch> active = co_await activate(request, step, has_keys);
  if (!active) {
    // If this fails too, the leader of the metadata cancels it later.
    step.step = cluster::CreateStep::cancel;
    request.deadline = clock_.now() + census_time;
    static_cast<void>(co_await propose(request, step));
    co_return active.error();
  }
  // A node that has not heard of the bucket rejects its requests, which is safe.
  const EpochBarrier announcement{*active, false};
  static_cast<void>(co_await pass_barrier(announcement, soon(request, announcement_time)));
  co_return co_await await_leaders(request);
}

Task<Result<Epoch>> ShardAdmin::activate(const AdminRequest& request, cluster::CreateStrong step,
                                         const KeyCheck& has_keys) {
  step.step = cluster::CreateStep::confirm;
  const Result<Epoch> confirmed = co_await propose(request, step);
  if (!confirmed) co_return confirmed;
  const EpochBarrier barrier{*confirmed, true};
  const Result<bool> by_all = co_await pass_barrier(barrier, soon(request, suspension_time));
  if (!by_all) co_return by_all.error();
  const Result<bool> everywhere = co_await check_empty(request.bucket, has_keys);
  if (!everywhere) co_return everywhere.error();
  step.step = *by_all && *everywhere ? cluster::CreateStep::activate
                                     : cluster::CreateStep::activate_without_all;
  co_return co_await propose(request, step);
}

Task<Status> ShardAdmin::await_leaders(const AdminRequest& request) {
  const auto has_leader = [](const ShardStatus& shard) { return shard.leader.has_value(); };
  while (!closing_ && clock_.now() < request.deadline) {
    const Result<std::vector<ShardStatus>> shards = co_await status(request);
    if (shards && std::ranges::all_of(*shards, has_leader)) co_return Status();
    co_await sleep_until(clock_, soon(request, admin_poll));
  }
  co_return Error{ErrorCode::timeout,
                  "the change of bucket " + request.bucket +
                      " is recorded, but not all of its shards have a leader yet: check `ouro "
                      "bucket shards " +
                      request.bucket + "`"};
}

Task<Status> ShardAdmin::drop(AdminRequest request) {
  std::shared_ptr<const cluster::State> state = administration_.state();
  const cluster::StrongBucket* bucket = sharded_bucket(*state, request.bucket);
  if (bucket == nullptr) co_return not_sharded(request.bucket);
  const Era first_era = bucket->first_era;
  cluster::CommandBody command = cluster::DropBucket{request.bucket};
  const Result<Epoch> dropping = co_await propose(request, std::move(command));
  if (!dropping) co_return dropping.error();
  while (!closing_ && clock_.now() < request.deadline) {
    state = administration_.state();
    bucket = sharded_bucket(*state, request.bucket);
    if (bucket == nullptr || bucket->first_era != first_era) {
      const EpochBarrier announcement{state->epoch, false};
      static_cast<void>(co_await pass_barrier(announcement, soon(request, announcement_time)));
      co_return Status();
    }
    co_await sleep_until(clock_, soon(request, admin_poll));
  }
  co_return Error{ErrorCode::timeout, "bucket " + request.bucket +
                                          " is still being dropped: every shard needs a leader to "
                                          "be sealed, or its majority declared lost"};
}

Task<Result<std::vector<ShardStatus>>> ShardAdmin::status(AdminRequest request) {
  const std::shared_ptr<const cluster::State> state = administration_.state();
  const cluster::StrongBucket* const bucket = sharded_bucket(*state, request.bucket);
  if (bucket == nullptr) co_return not_sharded(request.bucket);
  const Census census = co_await take_census(*bucket, soon(request, census_time));
  const Instant enough = soon(request, lag_tolerance);
  std::vector<ShardStatus> shards(bucket->shards.size());
  for (Census later;;) {
    std::set<NodeId> behind;
    for (unsigned shard = 0; shard < shards.size(); ++shard) {
      shards[shard] = shard_status(*bucket, shard, census, later);
      for (const NodeId node : shards[shard].lagging)
        if (shards[shard].leader && census.contains(node)) behind.insert(node);
    }
    if (behind.empty() || closing_ || clock_.now() + admin_poll >= enough) co_return shards;
    co_await sleep_until(clock_, clock_.now() + admin_poll);
    Census again = co_await survey_nodes(std::move(behind), bucket->first_era, enough);
    for (auto& [node, surveys] : again) later[node] = std::move(surveys);
  }
}

Task<std::vector<ShardLag>> ShardAdmin::find_lag(CatchUp& wait, Instant deadline,
                                                 std::stop_token stop) {
  const std::shared_ptr<const cluster::State> state = administration_.state();
  std::vector<ShardLag> lags;
  for (const auto& [name, bucket] : state->strong) {
    if (awaited_shards(wait, bucket).empty()) continue;
    if (!closing_ && !stop.stop_requested() && clock_.now() < deadline) {
      const Instant until = std::min(deadline, clock_.now() + census_time);
      const Census census = co_await take_census(bucket, until);
      if (clock_.now() < deadline) follow_catch_up(wait, bucket, census, clock_.now());
    }
    for (const unsigned shard : awaited_shards(wait, bucket)) {
      ShardLag& lag = lags.emplace_back(ShardLag{name, shard});
      if (const auto since = wait.shards[{bucket.first_era, shard}].leaderless_since)
        lag.leaderless = clock_.now() - *since;
    }
  }
  co_return lags;
}

Task<Result<std::vector<unsigned>>> ShardAdmin::recover(AdminRequest request) {
  // A node that has just been given a replica needs a moment to open it.
  const Instant enough = soon(request, census_time);
  Result<cluster::RecoverShards> command = not_sharded(request.bucket);
  while (!closing_) {
    const std::shared_ptr<const cluster::State> state = administration_.state();
    const cluster::StrongBucket* const bucket = sharded_bucket(*state, request.bucket);
    if (bucket == nullptr) co_return not_sharded(request.bucket);
    const Census census = co_await take_census(*bucket, soon(request, census_time));
    command = plan_recovery(*state, request.bucket, census);
    if (command || clock_.now() >= enough) break;
    co_await sleep_until(clock_, soon(request, admin_poll));
  }
  if (!command) co_return command.error();
  std::vector<unsigned> recovered;
  recovered.reserve(command->survivors.size());
  for (const auto& [shard, survivor] : command->survivors) recovered.push_back(shard);
  if (recovered.empty())
    co_return Error{ErrorCode::denied,
                    "every shard of bucket " + request.bucket +
                        " has a majority that is up or could return: start its nodes, or declare "
                        "them lost (ouro cluster lost)"};
  const Result<Epoch> forced = co_await propose(request, *command);
  if (!forced) co_return forced.error();
  // The recovery stands even if a leader takes longer.
  request.deadline = soon(request, suspension_time);
  static_cast<void>(co_await await_leaders(request));
  co_return recovered;
}

}  // namespace ouro::strong
