#include "kv/hints/standing_in.hpp"

#include "kv/hints/stand_ins.hpp"
#include "kv/model/read_quorum.hpp"
#include "kv/wire/call.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

// Whoever is later is left out: then there is one sibling more, and nothing is lost.
constexpr Duration patience = 500ms;

struct Answer {
  NodeId node{};
  Result<FetchAnswer> fetched = FetchAnswer{};
};
using Answers = Inbox<Answer>;

Task<void> ask(HintCollaborators with, NodeId node, FetchOrder order, Instant deadline,
               std::shared_ptr<Answers> answers) {
  Answer answer{node, {}};
  answer.fetched = co_await call(with.loop.peers(), node, PeerLane::foreground, order, deadline);
  answers->send(std::move(answer));
}

}  // namespace

Task<HeldElsewhere> held_elsewhere(HintCollaborators with, const Placed& placed, Instant deadline) {
  const Instant until = std::min(deadline, with.loop.clock().now() + patience);
  const auto answers = std::make_shared<Answers>(with.loop.clock());
  std::vector<ReadReplica> asked{{with.self, true, true}};
  FetchOrder order;
  order.epoch = placed.view->epoch();
  order.data_key = placed.data_key;
  order.n = placed.arc.n;
  const cluster::RegionId region = placed.view->region_of(with.self);
  const std::span<const NodeId> serving = placed.view->serving(placed.replicas.reads, region);
  std::vector<NodeId> nodes(serving.begin(), serving.end());
  const std::size_t replicas = nodes.size();
  for (const NodeId node : fallbacks_of(*placed.view, placed.arc, region)) nodes.push_back(node);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i] == with.self || !with.loop.peers().reachable(nodes[i])) continue;
    order.kept = i >= replicas;
    asked.push_back({nodes[i], true, false});
    with.nursery.spawn(ask(with, nodes[i], order, until, answers));
  }
  const std::size_t others = asked.size() - 1;
  ReadQuorum merged(std::move(asked), 1);
  const Result<KeptObject> here =
      co_await kept_for_replicas(with, placed.arc, placed.data_key, until);
  if (here) merged.add_data(with.self, here->object, here->context);
  std::size_t primaries = 0;
  for (std::size_t i = 0; i < others; ++i) {
    std::optional<Answer> answer = co_await answers->next(until);
    if (!answer) break;
    if (!answer->fetched || !answer->fetched->object) continue;
    merged.add_data(answer->node, std::move(*answer->fetched->object), answer->fetched->context);
    if (std::ranges::count(serving, answer->node) > 0) ++primaries;
  }
  HeldElsewhere held{{merged.answer(), merged.context(), {}}, primaries};
  co_return held;
}

}  // namespace ouro::kv
