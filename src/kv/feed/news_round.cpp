#include "kv/feed/news_round.hpp"

#include "cluster/fan_out.hpp"
#include "kv/feed/agreement.hpp"
#include "kv/replica/replica_read.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration round_patience = 1s;
// For replicas without which an arc has no majority. They may be far away, and behind a relay.
constexpr Duration round_timeout = 3s;

}  // namespace

Task<Result<NewsByArc>> ask_for_news(Collaborators with, FeedSource& source,
                                     std::shared_ptr<const cluster::View> view,
                                     ChangesOrder order) {
  const ReplicaSelector holders = selector_for(with, *view, ReadDemand::every_holder);
  std::map<NodeId, std::vector<ArcTold>> plan;
  for (const ArcTold& arc : order.arcs)
    for (const NodeId node : watch_quorum(*view, arc.arc, order.n, with.self).replicas)
      if (holders.is_available(node)) plan[node].push_back(arc);
  const std::vector<ArcTold> asked = std::exchange(order.arcs, {});
  order.epoch = view->epoch();
  order.arc_count = view->ring().arc_count();
  const Instant began = with.loop.clock().now();
  cluster::FanOut<std::vector<ArcNews>> fan_out(with.loop, with.nursery, with.self,
                                                began + round_timeout);
  for (auto& [node, arcs] : plan) {
    order.arcs = std::move(arcs);
    fan_out.send(node, PeerLane::foreground, order, std::bind_front(&FeedSource::changes, &source));
  }
  NewsByArc news;
  const auto has_majority = [&](const ArcTold& arc) {
    const auto found = news.find(arc.arc);
    return found != news.end() &&
           found->second.size() >= watch_quorum(*view, arc.arc, order.n, with.self).votes;
  };
  const auto take_news = [&] {
    if (fan_out.has_error(ErrorCode::stale_epoch)) return false;
    for (auto& response : fan_out.take())
      if (response.reply)
        for (ArcNews& arc : *response.reply) news[arc.arc].push_back(std::move(arc));
    return true;
  };
  cluster::WaitPolicy policy;
  policy.done = [&] { return !take_news() || std::ranges::all_of(asked, has_majority); };
  co_await fan_out.wait(policy);
  const ReplicaSelector selector = selector_for(with, *view, ReadDemand::range);
  // A slow node may still have the rows that the others have trimmed.
  const auto lacks_rows = [&](const ArcTold& arc) {
    const std::size_t votes = watch_quorum(*view, arc.arc, order.n, with.self).votes;
    return has_majority(arc) && !agree(news.at(arc.arc), votes).lost.empty();
  };
  // If a majority has seen the same writes, no further response can give another one a majority.
  const auto is_disputed = [&](const ArcTold& arc) {
    return !has_majority(arc) ||
           std::ranges::adjacent_find(news.at(arc.arc), std::ranges::not_equal_to(),
                                      &ArcNews::seen) != news.at(arc.arc).end();
  };
  const auto is_awaited = [&](const auto& sent) {
    return (selector.is_prompt(sent.node) && std::ranges::any_of(asked, is_disputed)) ||
           (selector.is_available(sent.node) && std::ranges::any_of(asked, lacks_rows));
  };
  policy.done = [&] { return !take_news() || std::ranges::none_of(fan_out.pending(), is_awaited); };
  policy.until = began + round_patience;
  co_await fan_out.wait(policy);
  if (fan_out.has_error(ErrorCode::stale_epoch))
    co_return Error{ErrorCode::stale_epoch, "a replica knows a newer epoch"};
  co_return news;
}

}  // namespace ouro::kv
