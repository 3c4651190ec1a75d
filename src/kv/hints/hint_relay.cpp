#include "kv/hints/hint_relay.hpp"

#include "kv/hints/stand_ins.hpp"
#include "kv/wire/call.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration answer_within = std::chrono::seconds(2);
/// Others are asked in the next round.
constexpr std::size_t attempts_max = 3;

bool is_closing(Nursery& nursery) { return !nursery.ticket(); }

}  // namespace

std::vector<NodeId> other_keepers(const cluster::View& view, const HintKey& key, NodeId self) {
  const ring::Arc arc = view.arc_of(key.token);
  std::vector<NodeId> keepers =
      fallbacks_of(view, {arc, key.n, view.ring().arc_count()}, view.region_of(self));
  for (const cluster::Node& node : view.nodes())
    if (view.stays(node.id) && std::ranges::find(keepers, node.id) == keepers.end())
      keepers.push_back(node.id);
  // An owner has or gets the write itself: what is kept there too is no second copy.
  const cluster::Replicas owners = view.replicas(arc, key.n);
  const auto is_unfit = [&](NodeId node) {
    return node == self || node == key.target || owners.contains(node) ||
           !view.same_region(node, self) || !view.is_assigned(node, arc, key.n);
  };
  std::erase_if(keepers, is_unfit);
  return keepers;
}

Task<std::vector<bool>> HintRelay::pass_on(std::vector<HintRow> rows) {
  std::vector<bool> kept(rows.size());
  const auto passed = std::make_shared<Inbox<One>>(parts_.loop.clock());
  for (std::size_t i = 0; i < kept.size(); ++i)
    parts_.nursery.spawn(pass(std::move(rows[i]), i, passed));
  for (std::size_t pending = kept.size(); pending > 0 && !is_closing(parts_.nursery);) {
    const std::optional<One> one =
        co_await passed->next(parts_.loop.clock().now() + bulk_cancel_interval);
    if (!one) continue;
    --pending;
    kept[one->index] = one->kept;
  }
  co_return kept;
}

Task<void> HintRelay::pass(HintRow row, std::size_t index, std::shared_ptr<Inbox<One>> passed) {
  const bool kept = co_await pass_one(row);
  passed->send({index, kept});
}

Task<bool> HintRelay::pass_one(const HintRow& row) {
  Result<Hint> hint = decode_hint(row.key, row.value);
  const Result<HintKey> key = parse_hint_key(row.key);
  if (!hint || !key) co_return false;
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  std::size_t attempts = 0;
  for (const NodeId node : other_keepers(*view, *key, parts_.self)) {
    if (!parts_.loop.peers().reachable(node)) continue;
    if (++attempts > attempts_max || is_closing(parts_.nursery)) break;
    const BulkCall bulk{node, PeerLane::bulk, answer_within,
                        [this] { return is_closing(parts_.nursery); }};
    const KeepOrder order{view->epoch(), *hint};
    const Status kept = co_await call(parts_.loop.peers(), parts_.loop.clock(), bulk, order);
    if (kept) co_return true;
  }
  co_return false;
}

}  // namespace ouro::kv
