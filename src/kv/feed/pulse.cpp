#include "kv/feed/pulse.hpp"

#include "kv/feed/news_round.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

// How long a request stays open on a quiet node. It delays a shutdown by as much. The timeout is
// twice this, which leaves the same time for the round trip.
constexpr Duration pulse_wait = 1s;
constexpr Duration pulse_retry_pause = 500ms;

std::set<cluster::RegionId> followed_regions(const cluster::View& view, NodeId self) {
  std::set<cluster::RegionId> regions{view.region_of(self)};
  for (const unsigned family : view.families()) {
    if (!view.watches(family)) continue;
    // The serving region differs between arcs only during a topology change.
    const ring::Arc arcs = view.target() ? view.ring().arc_count() : 1;
    for (ring::Arc arc = 0; arc < arcs; ++arc)
      for (const NodeId node : watch_quorum(view, arc, family, self).replicas)
        regions.insert(view.region_of(node));
  }
  return regions;
}

}  // namespace

Pulse::Listener::Listener(Pulse& pulse, Timer& timer, std::optional<BucketTag> tag)
    : pulse_(pulse),
      timer_(timer),
      tag_(tag),
      entry_(pulse.listeners_.insert(pulse.listeners_.end(), this)),
      taken_(pulse.count_) {
  pulse_.follow_all();
}

Pulse::Listener::~Listener() { pulse_.listeners_.erase(entry_); }

std::vector<ring::Arc> Pulse::Listener::take() {
  pulse_.follow_all();  // members may have come
  return std::exchange(woken_, false) ? take_all() : std::vector<ring::Arc>();
}

std::vector<ring::Arc> Pulse::Listener::take_if_idle() {
  return std::exchange(idle_, true) && !woken_ ? take_all() : std::vector<ring::Arc>();
}

std::vector<ring::Arc> Pulse::Listener::take_all() {
  std::vector<ring::Arc> arcs;
  if (taken_ == pulse_.count_) return arcs;
  for (ring::Arc arc = 0; arc < pulse_.latest_.size(); ++arc)
    if (pulse_.latest_[arc] > taken_) arcs.push_back(arc);
  taken_ = pulse_.count_;
  return arcs;
}

std::set<NodeId> Pulse::silent_since(Instant time) const {
  std::set<NodeId> silent;
  for (const auto& [node, heard] : heard_)
    if (heard <= time) silent.insert(node);
  return silent;
}

void Pulse::follow_all() {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  const Instant now = with_.loop.clock().now();
  for (const cluster::Node& node : view->nodes())
    if (!heard_.contains(node.id) && is_followed(node.id)) {
      heard_.emplace(node.id, now);
      with_.nursery.spawn(follow(node.id));
    }
}

bool Pulse::is_followed(NodeId node) {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  if (view->node(node) == nullptr) return false;
  if (!view->has_regions()) return true;
  if (std::exchange(regions_epoch_, view->epoch()) != view->epoch())
    regions_ = followed_regions(*view, with_.self);
  return regions_.contains(view->region_of(node));
}

Task<void> Pulse::follow(NodeId node) {
  ActivityOrder order;
  // A closed source responds without suspending, so asking it again would never yield the loop.
  while (!source_.is_closed() && !listeners_.empty() && is_followed(node)) {
    Result<Activity> told = co_await ask(node, order);
    if (!told) {
      co_await sleep_until(with_.loop.clock(), with_.loop.clock().now() + pulse_retry_pause);
      continue;
    }
    heard_[node] = with_.loop.clock().now();
    if (told->run != order.run) {
      told->arcs.resize(with_.metadata.view()->ring().arc_count());
      std::iota(told->arcs.begin(), told->arcs.end(), ring::Arc{0});
      told->written.reset();
    }
    changed(*told);
    order.run = told->run;
    order.after = told->last;
  }
  heard_.erase(node);
}

Task<Result<Activity>> Pulse::ask(NodeId node, ActivityOrder order) {
  const Instant deadline = with_.loop.clock().now() + pulse_wait;
  if (node == with_.self) co_return co_await source_.activity(order, deadline);
  // A quiet node answers after half of the time.
  co_return co_await call(with_.loop.peers(), node, PeerLane::foreground, order,
                          deadline + pulse_wait);
}

void Pulse::changed(const Activity& activity) {
  const std::optional<std::vector<BucketTag>>& written = activity.written;
  // A bucket can be reported later than its arc.
  if (activity.arcs.empty() && (!written || written->empty())) return;
  ++count_;
  for (const ring::Arc arc : activity.arcs) {
    if (arc >= latest_.size()) latest_.resize(arc + 1);
    latest_[arc] = count_;
  }
  for (Listener* const listener : listeners_) {
    const std::optional<BucketTag>& tag = listener->tag_;
    if (written && tag && !std::ranges::binary_search(*written, *tag)) continue;
    listener->woken_ = true;
    listener->idle_ = false;
    listener->timer_.wake();
  }
}

}  // namespace ouro::kv
