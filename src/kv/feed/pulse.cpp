#include "kv/feed/pulse.hpp"

#include "runtime/coroutine.hpp"

#include <chrono>
#include <numeric>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

// How long a question stays open; what ends here waits as long at most.
constexpr Duration pulse_patience = 500ms;

}  // namespace

Pulse::Listener::Listener(Pulse& pulse)
    : pulse_(pulse), timer_(pulse.with_.loop.clock().make_timer()), taken_(pulse.count_) {
  pulse_.listeners_.insert(this);
  pulse_.follow_all();
}

Pulse::Listener::~Listener() { pulse_.listeners_.erase(this); }

std::vector<ring::Arc> Pulse::Listener::take() {
  std::vector<ring::Arc> arcs;
  for (ring::Arc arc = 0; arc < pulse_.latest_.size(); ++arc)
    if (pulse_.latest_[arc] > taken_) arcs.push_back(arc);
  taken_ = pulse_.count_;
  pulse_.follow_all();  // members may have come
  return arcs;
}

Task<void> Pulse::Listener::wait(Instant deadline) {
  if (pulse_.count_ == taken_ && !woken_) co_await timer_->wait_until(deadline);
  woken_ = false;
}

void Pulse::Listener::wake() {
  woken_ = true;
  timer_->wake();
}

void Pulse::follow_all() {
  for (const cluster::Node& node : with_.metadata.view()->nodes())
    if (followed_.insert(node.id).second) with_.nursery.spawn(follow(node.id));
}

Task<void> Pulse::follow(NodeId node) {
  ActivityOrder order;
  // A closed source responds without suspending, so asking it again would never yield the loop.
  while (!source_.is_closed() && !listeners_.empty() &&
         with_.metadata.view()->node(node) != nullptr) {
    const Result<Activity> told = co_await ask(node, order);
    if (!told) {
      co_await sleep_until(with_.loop.clock(), with_.loop.clock().now() + pulse_patience);
      continue;
    }
    if (told->run == order.run) {
      changed(told->arcs);
    } else {
      std::vector<ring::Arc> all(with_.metadata.view()->ring().arc_count());
      std::iota(all.begin(), all.end(), ring::Arc{0});
      changed(all);
    }
    order.run = told->run;
    order.after = told->last;
  }
  followed_.erase(node);
}

Task<Result<Activity>> Pulse::ask(NodeId node, ActivityOrder order) {
  const Instant deadline = with_.loop.clock().now() + pulse_patience;
  if (node == with_.self) co_return co_await source_.activity(order, deadline);
  Message request = encode(order);
  // A quiet node answers after half of the time.
  const auto reply = co_await with_.loop.peers().call(
      node, PeerLane::foreground, std::move(request), deadline + pulse_patience);
  if (!reply) co_return reply.error();
  co_return decode_activity(*reply);
}

void Pulse::changed(const std::vector<ring::Arc>& arcs) {
  if (arcs.empty()) return;
  ++count_;
  for (const ring::Arc arc : arcs) {
    if (arc >= latest_.size()) latest_.resize(arc + 1);
    latest_[arc] = count_;
  }
  for (Listener* const listener : listeners_) listener->timer_->wake();
}

}  // namespace ouro::kv
