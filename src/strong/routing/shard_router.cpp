#include "strong/routing/shard_router.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr Duration search_pause_min = std::chrono::milliseconds(5);
constexpr Duration search_pause_max = std::chrono::milliseconds(100);
/// An attempt with less time would only turn "not applied" into "unknown".
constexpr Duration attempt_time_min = std::chrono::milliseconds(50);
constexpr std::size_t remembered_leaders_max = 16384;

Error no_shard_leader(const ShardAddress& to) {
  return {ErrorCode::unreachable,
          "shard " + std::to_string(to.shard) + " of bucket " + to.bucket +
              " has no reachable leader: check `" +
              shell_command(with_operands({"ouro", "bucket", "shards"}, {to.bucket})) + "`"};
}

}  // namespace

Result<NodeId> ShardRouter::next_node(const ShardAddress& to, NodeId hint,
                                      const std::vector<NodeId>& tried) {
  const ShardEndpoint::Parts& parts = endpoint_.parts();
  const ShardId id{to.first_era, to.shard};
  const auto may_try = [&](NodeId node) {
    return node != raft::no_node && std::ranges::find(tried, node) == tried.end() &&
           (node == parts.self || parts.loop.peers().reachable(node));
  };
  if (may_try(hint)) return hint;
  if (const NodeId known = endpoint_.host_of(id).known_leader(id); may_try(known)) return known;
  const std::shared_ptr<const cluster::View> view = parts.metadata.view();
  const cluster::StrongBucket* const bucket = view->strong(to.bucket);
  if (bucket == nullptr || bucket->first_era != to.first_era)
    return Error{ErrorCode::not_found, "strong bucket " + to.bucket + " was dropped"};
  // A parent can name its child before this node has heard of the doubling.
  if (to.shard >= bucket->count()) return no_shard_leader(to);
  if (const auto last = last_leaders_.find(id);
      last != last_leaders_.end() && may_try(last->second))
    return last->second;
  const cluster::ShardPlacement& placement = bucket->shards[to.shard];
  for (const auto* nodes : {&placement.wanted, &placement.replicas})
    if (const auto at = std::ranges::find_if(*nodes, may_try); at != nodes->end()) return *at;
  return no_shard_leader(to);
}

Task<Result<SharedBytes>> ShardRouter::call(ShardAddress to, SharedBytes request, Instant deadline,
                                            Duration search_pause, std::function<bool()> may_send) {
  if (request.size() > call_size_max)
    co_return Error{ErrorCode::invalid_argument, "the request to a shard is too large"};
  const ShardEndpoint::Parts& parts = endpoint_.parts();
  Clock& clock = parts.loop.clock();
  if (clock.now() >= deadline)  // which says nothing about the shard
    co_return Error{ErrorCode::busy,
                    "the timeout expired while the request waited for its turn, and nothing was "
                    "done: send fewer requests at once, or allow a longer timeout"};
  const ShardCall message{{to.first_era, to.shard}, std::move(request)};
  std::vector<NodeId> tried;
  NodeId hint = raft::no_node;
  Duration pause = search_pause_min;
  while (!closing_ && clock.now() < deadline && may_send()) {
    const Result<NodeId> node = next_node(to, hint, tried);
    if (!node && node.error().code != ErrorCode::unreachable) co_return node.error();
    if (!node) {
      const Duration room = deadline - clock.now() - attempt_time_min;
      if (pause >= room) break;
      co_await sleep_until(clock, clock.now() + std::clamp(search_pause, pause, room));
      pause = std::min(2 * pause, search_pause_max);
      tried.clear();
      hint = raft::no_node;
      continue;
    }
    Task<ShardReply> attempt = *node == parts.self
                                   ? endpoint_.serve(message, deadline)
                                   : parts.hosts[parts.index]->call(*node, message, deadline);
    ShardReply reply = co_await std::move(attempt);
    if (reply.result) {
      if (last_leaders_.size() >= remembered_leaders_max) last_leaders_.clear();
      last_leaders_[message.id] = *node;
      co_return std::move(reply.result);
    }
    const ErrorCode code = reply.result.error().code;
    if (code != ErrorCode::busy) last_leaders_.erase(message.id);
    if (code != ErrorCode::not_leader && code != ErrorCode::unreachable)
      co_return std::move(reply.result);
    tried.push_back(*node);
    hint = reply.leader;
  }
  co_return no_shard_leader(to);
}

}  // namespace ouro::strong
