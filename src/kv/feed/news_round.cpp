#include "kv/feed/news_round.hpp"

#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration round_patience = 1s;
// For replicas without which an arc has no majority. They may be far away, and behind a relay.
constexpr Duration round_timeout = 3s;

using Told = Result<std::vector<ArcNews>>;
using AllTold = Inbox<std::pair<NodeId, Told>>;

Task<void> ask(Collaborators with, FeedSource& source, NodeId node, ChangesOrder order,
               Instant deadline, std::shared_ptr<AllTold> answers) {
  Told answer = std::vector<ArcNews>();
  if (node == with.self) {
    answer = co_await source.changes(std::move(order), deadline);
  } else {
    answer = co_await call(with.loop.peers(), node, PeerLane::foreground, order, deadline);
  }
  answers->send({node, std::move(answer)});
}

}  // namespace

Task<Result<NewsByArc>> ask_for_news(Collaborators with, FeedSource& source,
                                     std::shared_ptr<const cluster::View> view,
                                     ChangesOrder order) {
  std::map<NodeId, std::vector<ArcTold>> plan;
  for (const ArcTold& arc : order.arcs)
    for (const NodeId node : watch_quorum(*view, arc.arc, order.n, with.self).replicas)
      if (node == with.self || with.loop.peers().reachable(node)) plan[node].push_back(arc);
  const std::vector<ArcTold> asked = std::exchange(order.arcs, {});
  order.epoch = view->epoch();
  order.arc_count = view->ring().arc_count();
  const auto answers = std::make_shared<AllTold>(with.loop.clock());
  const Instant began = with.loop.clock().now();
  const Instant deadline = began + round_timeout;
  for (auto& [node, arcs] : plan) {
    ChangesOrder part = order;
    part.arcs = std::move(arcs);
    with.nursery.spawn(ask(with, source, node, std::move(part), deadline, answers));
  }
  NewsByArc news;
  const auto has_majority = [&](const ArcTold& arc) {
    const auto found = news.find(arc.arc);
    return found != news.end() &&
           found->second.size() >= watch_quorum(*view, arc.arc, order.n, with.self).votes;
  };
  const auto is_stuck = [&](const auto& part) {
    return with.watch.is_stuck(part.first, with.metadata);
  };
  while (!plan.empty()) {
    const bool suffices = std::ranges::all_of(asked, has_majority);
    if (suffices && std::ranges::all_of(plan, is_stuck)) break;
    const Instant until = suffices ? began + round_patience : deadline;
    std::optional<std::pair<NodeId, Told>> response = co_await answers->next(until);
    if (!response) break;
    plan.erase(response->first);
    Told& answer = response->second;
    if (!answer && answer.error().code == ErrorCode::stale_epoch) co_return answer.error();
    if (!answer) continue;
    for (ArcNews& arc : *answer) news[arc.arc].push_back(std::move(arc));
  }
  co_return news;
}

}  // namespace ouro::kv
