#include "strong/service/log_survey.hpp"

#include "runtime/coroutine.hpp"

#include <set>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

template <class Response>
Task<Outcome<std::map<std::uint32_t, Response>>> ask_current_shards(ShardClient& client,
                                                                    BucketRoute route,
                                                                    std::string prefix,
                                                                    ShardRequest request,
                                                                    Instant deadline) {
  std::vector<std::uint32_t> shards;
  std::vector<ShardResponse> responses;
  client.refresh(route);
  do {
    shards = route.layout.shards_of(prefix);
    std::vector<LeaderCall> calls;
    calls.reserve(shards.size());
    for (const std::uint32_t shard : shards)
      calls.push_back(
          {route.address(shard), route.encode(request), RetryState::Kind::read, deadline});
    responses = co_await client.call_all(std::move(calls));
  } while (client.refresh(route));
  std::map<std::uint32_t, Response> by_shard;
  for (std::size_t at = 0; at < shards.size(); ++at) {
    Outcome<Response> response = expect_response<Response>(std::move(responses[at]));
    if (!response) co_return response.error();
    by_shard.emplace(shards[at], std::move(*response));
  }
  co_return by_shard;
}

/// Whether markers lie ahead in just those shards that have unborn children. Otherwise a parent or
/// its child has reset its clock, and they disagree on whether the split came before the time.
bool agree_on_splits(const ShardPolls& polls) {
  std::set<std::uint32_t> parents;
  for (const auto& [shard, found] : polls)
    if (found.unborn) parents.insert(cluster::parent_shard(shard));
  for (const auto& [shard, found] : polls)
    if (!found.unborn && found.past_markers == parents.contains(shard)) return false;
  return true;
}

/// Seeks each unborn shard's marker in its parent, by the clock of the shard's position. A parent
/// that has reset its clock since then starts after that marker, so the shard would be skipped.
/// A shard that has reset its own clock gives its marker's stamp as `resolved`. That marker must
/// not lie ahead, or the parent's events of a key would follow the child's.
Task<Outcome<void>> find_markers(ShardClient& client, const BucketRoute& route,
                                 const ShardPolls& polls, Instant deadline) {
  std::vector<std::uint32_t> children;
  std::vector<LeaderCall> calls;
  for (const auto& [shard, found] : polls) {
    if (!found.unborn && found.resolved == 0) continue;
    const ShardRequest request =
        PollCall{.since = found.unborn ? found.position.clock : found.resolved};
    children.push_back(shard);
    calls.push_back({route.address(cluster::parent_shard(shard)), route.encode(request),
                     RetryState::Kind::read, deadline});
  }
  if (calls.empty()) co_return Outcome<void>();
  std::vector<ShardResponse> responses = co_await client.call_all(std::move(calls));
  for (std::size_t at = 0; at < children.size(); ++at) {
    const Outcome<Events> found = expect_response<Events>(std::move(responses[at]));
    if (!found) co_return found.error();
    const bool lies_ahead = !found->groups.empty() && !found->groups.front().events.empty() &&
                            found->groups.front().events.front().etag == children[at];
    if (lies_ahead != polls.at(children[at]).unborn) co_return events_gone();
  }
  co_return Outcome<void>();
}

}  // namespace

Task<Outcome<ShardPolls>> poll_shards(ShardClient& client, BucketRoute route, std::string prefix,
                                      PollCall request, Instant deadline) {
  return ask_current_shards<Events>(client, std::move(route), std::move(prefix), std::move(request),
                                    deadline);
}

Task<Outcome<void>> seek_cursor(ShardClient& client, BucketRoute route, std::string prefix,
                                Cursor& cursor, Instant deadline) {
  // All shards are asked, because the prefix may have been in another one at that time.
  const PollCall request{.since = cursor.from};
  const Outcome<ShardPolls> polls = co_await poll_shards(client, route, "", request, deadline);
  if (!polls) co_return polls.error();
  if (!agree_on_splits(*polls)) co_return events_gone();
  Outcome<void> marked;
  client.refresh(route);
  do {
    marked = co_await find_markers(client, route, *polls, deadline);
  } while (!marked && client.refresh(route));
  if (!marked) co_return marked;
  KeyLayout layout = route.layout.with({});
  for (const auto& [shard, found] : *polls)
    if (!found.unborn) layout.learn(shard);
  cursor.splits = layout.splits;
  for (const std::uint32_t shard : layout.shards_of(prefix)) {
    const auto found = polls->find(shard);
    // After a clock reset, a shard can seem older than one that split off before it.
    if (found == polls->end() || found->second.unborn) co_return events_gone();
    cursor.positions.push_back(found->second.position);
  }
  co_return Outcome<void>();
}

Task<Outcome<std::map<std::uint32_t, ShardHistory>>> survey_history(ShardClient& client,
                                                                    std::string bucket,
                                                                    Instant deadline) {
  const Outcome<BucketRoute> route = client.route(bucket);
  if (!route) co_return route.error();
  const ShardRequest request = HistoryCall();
  co_return co_await ask_current_shards<ShardHistory>(client, *route, "", request, deadline);
}

}  // namespace ouro::strong
