#include "node/autopilot/mark_keeper.hpp"

#include "cluster/swim/health.hpp"
#include "kv/flow/committed.hpp"
#include "node/storage.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

namespace ouro::node {
namespace {

constexpr std::string_view rebuilt_key = "rebuilt";
/// A write that needs the mark may be waiting.
constexpr Duration mark_poll_interval = std::chrono::milliseconds(100);
constexpr Duration mark_idle_interval = std::chrono::seconds(1);
constexpr Duration mark_timeout = std::chrono::seconds(3);
/// A member that failed during the rebuild is unreachable or sick by then.
constexpr Duration loss_watch_time = std::chrono::seconds(30);

}  // namespace

MarkKeeper::MarkKeeper(Parts parts)
    : Worker("single_copy_mark", parts.loop), parts_(std::move(parts)) {
  const auto row = parts_.meta.get(system_table, rebuilt_key);
  stored_ = !row || row->has_value();
  if (stored_) lost_at_ = parts_.loop.clock().now();
}

bool MarkKeeper::has_unreported_loss() {
  // Turning the autopilot on sets the mark, which covers earlier losses.
  if (parts_.metadata.take_data_loss() && parts_.metadata.state()->autopilot.enabled)
    lost_at_ = parts_.loop.clock().now();
  return lost_at_.has_value();
}

Task<WorkerStep> MarkKeeper::step() {
  Status done;
  if (has_unreported_loss()) done = co_await report_loss();
  const bool unmarked = parts_.metadata.view()->parts().forbids_single_copy;
  if (parts_.metadata.take_mark_request() && unmarked) done = co_await propose_mark(false);
  co_return WorkerStep::of(done, unmarked ? mark_poll_interval : mark_idle_interval);
}

Task<Status> MarkKeeper::report_loss() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const auto is_down = [&](const cluster::Node& node) {
    return node.id != parts_.self && view->may_hold(node) &&
           (!parts_.loop.peers().reachable(node.id) || is_sick(*parts_.liveness.view(), node.id));
  };
  needs_mark_ = needs_mark_ || std::ranges::any_of(view->nodes(), is_down);
  const std::optional<Instant> handled = lost_at_;
  Status done = co_await store_loss(true);
  if (needs_mark_)
    done = co_await propose_mark(true);
  else if (handled > parts_.loop.clock().now() - loss_watch_time)
    co_return done;
  if (done) done = co_await store_loss(false);
  if (!done || lost_at_ != handled) co_return done;
  lost_at_.reset();
  needs_mark_ = false;
  co_return done;
}

Task<Status> MarkKeeper::store_loss(bool lost) {
  if (lost == stored_) co_return Status();
  engine::Batch batch;
  if (lost)
    batch.put(system_table, rebuilt_key, std::string());
  else
    batch.remove(system_table, rebuilt_key);
  const Status done =
      co_await kv::committed(parts_.meta, std::move(batch), engine::Durability::disk);
  if (done) stored_ = lost;
  co_return done;
}

Task<Status> MarkKeeper::propose_mark(bool rebuilt) {
  const Clock& clock = parts_.loop.clock();
  cluster::Command command{cluster::MarkSingleCopy{parts_.self, rebuilt},
                           {std::string(cluster::autopilot_origin), clock.wall()}};
  const auto applied =
      co_await parts_.metadata.propose(std::move(command), clock.now() + mark_timeout);
  if (!applied) co_return applied.error();
  if (applied->changed) parts_.marked(applied->what);
  co_return Status();
}

}  // namespace ouro::node
