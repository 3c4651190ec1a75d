#include "kv/repair/roll_call.hpp"

#include "kv/hints/hint_desk.hpp"
#include "kv/repair/repair_limits.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

// In rounds of anti-entropy.
constexpr int between_looks = 5;
constexpr int between_calls = 600;

/// To compare every clock twice, and to fetch what was on its way.
int rounds_to_answer(const cluster::View& view) {
  const std::size_t clocks = view.ring().arc_count() * view.families().size();
  return 5 + static_cast<int>(2 * clocks / RepairLimits().marks);
}

bool has_counters(const cluster::View& view) {
  return std::ranges::any_of(view.parts().buckets, [](const auto& bucket) {
    return bucket.second.type == cluster::BucketType::counter;
  });
}

}  // namespace

RollCall::RollCall(Parts parts)
    : parts_(parts),
      timer_(parts.with.loop.clock().make_timer()),
      due_(parts.with.loop.clock().now() + between_calls * parts.round),
      nursery_(parts.with.loop.executor(), parts.with.loop.clock()) {}

void RollCall::start() { nursery_.spawn(run()); }

Task<void> RollCall::close() {
  closing_ = true;
  parts_.former_keys.close();
  timer_->wake();
  co_await nursery_.close();
}

Task<void> RollCall::run() {
  Clock& clock = parts_.with.loop.clock();
  int pause = between_looks;
  while (!closing_) {
    co_await timer_->wait_until(clock.now() + pause * parts_.round);
    const std::shared_ptr<const cluster::View> view = parts_.with.metadata.view();
    if (closing_ || !is_time(*view)) continue;
    const Status called = co_await call(view);
    // Each try has all hints for this node offered again, also those that it refuses.
    pause = called ? between_looks : std::min(2 * pause, between_calls);
    if (!called) continue;
    called_at_ = view->epoch();
    due_ = clock.now() + between_calls * parts_.round;
  }
}

bool RollCall::is_time(const cluster::View& view) const {
  const HintCollaborators& with = parts_.with;
  const Instant now = with.loop.clock().now();
  const bool wanted = now >= due_ || (view.epoch() != called_at_ && FormerKeys::may_exist(view));
  if (!wanted || view.target() || !view.stays(with.self) || parts_.arrivals.suffice(now))
    return false;
  return std::ranges::all_of(view.nodes(), [&](const cluster::Node& node) {
    return node.id == with.self || !view.may_hold(node) || with.loop.peers().reachable(node.id);
  });
}

/// Waits until `target` has all that this node has or, if it is this node, all that any member has.
Task<Status> RollCall::level(const cluster::View& view, NodeId target) {
  const HintCollaborators& with = parts_.with;
  if (closing_) co_return Error{ErrorCode::closed, "this node is shutting down"};
  const Instant deadline = with.loop.clock().now() + rounds_to_answer(view) * parts_.round;
  if (target == with.self) co_return co_await with.hints.sync(target, deadline);
  co_return co_await with.hints.bring_level(target, deadline);
}

Task<Status> RollCall::call(std::shared_ptr<const cluster::View> view) {
  const NodeId self = parts_.with.self;
  const WallTime then = parts_.horizon.time();
  std::vector<NodeId> targets;
  // An owner that lacks the delete of a counter may still continue its share, which needs the
  // floor.
  if (has_counters(*view)) {
    targets.push_back(self);
    for (const cluster::Node& node : view->nodes())
      if (node.id != self && view->may_hold(node)) targets.push_back(node.id);
  }
  // Twice: a hint, or a left arc, may have gone to an owner that had answered already.
  targets.insert(targets.end(), 2, self);
  for (const NodeId target : targets) {
    const Status reached = co_await level(*view, target);
    if (!reached) co_return reached;
  }
  if (closing_) co_return Error{ErrorCode::closed, "this node is shutting down"};
  parts_.horizon.heard_all(then);
  co_return co_await parts_.former_keys.move_all(std::move(view));
}

}  // namespace ouro::kv
