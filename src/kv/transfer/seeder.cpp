#include "kv/transfer/seeder.hpp"

#include "cluster/planning/blocked_moves.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/swim/health.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration report_poll = std::chrono::milliseconds(10);
/// A seed cannot resume, so on a link that keeps breaking most of the time must go to streams.
constexpr Duration seeding_pause_min = std::chrono::seconds(5);
constexpr int seeding_pause_factor = 10;
/// Each seed leaves at least one file, so a larger ring needs larger arcs.
constexpr std::uint32_t usual_arc_count = 256;

}  // namespace

Seeder::Seeder(Parts parts) : parts_(std::move(parts)) {}

Task<void> Seeder::prepare_report(ring::Arc arc, Epoch change, Received received) {
  if (!is_current(change)) co_return;
  if (history_.change != change) history_ = History{change};
  // The report of a witness frees no place that a seed relies on.
  if (history_.reported.contains(arc) ||
      !cluster::ArcLists(*parts_.metadata.state()).receivers(arc).contains(parts_.self))
    co_return;
  if (!history_.seeded.contains(arc)) ++history_.copied;
  for (const auto& [family, progress] : received) history_.bytes[family] += progress->bytes;
  std::optional<PullOrder> order = next_seed();
  if (order) co_await seed(std::move(*order));
  Clock& clock = parts_.control.clock();
  while (is_current(change) && !may_report(arc)) {
    const std::uint64_t ended = ended_;
    while (ended == ended_) co_await sleep_until(clock, clock.now() + report_poll);
  }
  if (history_.change == change) history_.reported.insert(arc);
}

bool Seeder::has_seeded(ring::Arc arc) const {
  return history_.seeded.contains(arc) && is_current(history_.change);
}

bool Seeder::is_current(Epoch change) const {
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  return state->change && state->change->id == change;
}

bool Seeder::is_healthy(NodeId node) const {
  const std::shared_ptr<const cluster::LivenessView> view = parts_.liveness.view();
  const cluster::MemberLiveness* const seen = view->find(node);
  return seen == nullptr ||
         cluster::node_health(seen->state, seen->health) == cluster::NodeHealth::healthy;
}

std::vector<ring::Arc> Seeder::out_of_reach(const cluster::State& state,
                                            const cluster::ArcLists& lists,
                                            std::optional<ring::Arc> to_report) const {
  std::set<NodeId> down;
  for (const auto& [node, member] : state.members)
    if (has_automatic_change(state) && !is_healthy(node)) down.insert(node);
  cluster::BlockedMoves blocked(state, lists, std::move(down));
  cluster::ReceiverReports own{parts_.self, history_.reported};
  if (to_report) own.reported.insert(*to_report);
  return arcs_out_of_reach(state, lists, own,
                           [&blocked](ring::Arc arc) { return blocked.waits(arc); });
}

std::optional<unsigned> Seeder::large_family(const cluster::State& state) const {
  const auto largest =
      std::ranges::max_element(history_.bytes, {}, [](const auto& each) { return each.second; });
  const std::uint64_t least =
      parts_.options.arc_bytes_min * std::max(1u, state.arc_count() / usual_arc_count);
  if (largest == history_.bytes.end() || largest->second / history_.copied < least)
    return std::nullopt;
  return largest->first;
}

// Only in this region: otherwise one receiver fetches the arc for all of them.
std::optional<NodeId> Seeder::source_for(const cluster::ArcLists& lists, ArcId arc) const {
  if (!lists.families().contains(arc.n) ||
      std::ranges::count(lists.arrivals(arc.arc, arc.n), parts_.self) == 0)
    return std::nullopt;
  const cluster::ListPair owners = lists.lists(arc.arc, arc.n);
  for (const NodeId node : owners.old_list)
    if (parts_.metadata.view()->same_region(node, parts_.self) && is_healthy(node) &&
        !parts_.metadata.state()->members.at(node).lost && parts_.control.peers().reachable(node))
      return node;
  return std::nullopt;
}

std::optional<PullOrder> Seeder::next_seed() const {
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  const std::optional<unsigned> family = large_family(*state);
  if (!family || parts_.control.clock().now() < paused_until_) return std::nullopt;
  const cluster::ArcLists lists(*state);
  for (const ring::Arc arc : out_of_reach(*state, lists, std::nullopt)) {
    if (history_.tried.contains(arc) || running_.contains(arc)) continue;
    const ArcId id{arc, *family, state->arc_count()};
    if (const std::optional<NodeId> source = source_for(lists, id))
      return PullOrder{id, *source, parts_.metadata.view()->changed_at(arc)};
  }
  return std::nullopt;
}

Task<void> Seeder::seed(PullOrder order) {
  const ring::Arc arc = order.arc.arc;
  const Epoch change = history_.change;
  const Instant began = parts_.control.clock().now();
  order.progress = std::make_shared<PullProgress>();
  order.check_source = [&parts = parts_, source = order.source]() -> Status {
    // An abort raises no fence for an arc that has not started.
    if (!parts.metadata.view()->target())
      return Error{ErrorCode::stale_epoch, "the change has ended"};
    if (is_sick(*parts.liveness.view(), source)) return Error{ErrorCode::io, "the source is sick"};
    return {};
  };
  history_.tried.insert(arc);
  running_[arc] = {order, began};
  const Status seeded = co_await parts_.homes.seed(order);
  running_.erase(arc);
  ++ended_;
  if (seeded && history_.change == change) {
    history_.seeded.insert(arc);
    history_.bytes[order.arc.n] += order.progress->bytes;
    ++history_.copied;
  }
  if (seeded || (seeded.error().code == ErrorCode::exists && order.progress->bytes == 0)) co_return;
  const Instant now = parts_.control.clock().now();
  paused_until_ = now + std::max(seeding_pause_min, seeding_pause_factor * (now - began));
  parts_.options.failed(arc, seeded.error());
}

bool Seeder::may_report(ring::Arc arc) const {
  if (running_.empty()) return true;
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  const std::vector<ring::Arc> safe = out_of_reach(*state, cluster::ArcLists(*state), arc);
  return std::ranges::all_of(
      running_, [&safe](const auto& each) { return std::ranges::count(safe, each.first) > 0; });
}

}  // namespace ouro::kv
