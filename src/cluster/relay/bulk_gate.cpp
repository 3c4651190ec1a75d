#include "cluster/relay/bulk_gate.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <chrono>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr Duration bulk_check_interval = RegionLink::bulk_burst / 10;

}  // namespace

BulkGate::BulkGate(Loop& loop) : loop_(loop), nursery_(loop.executor(), loop.clock()) {}

void BulkGate::send(NodeId peer, std::shared_ptr<RegionLink> link, Message request,
                    Instant deadline, Peers::Done done) {
  const Instant now = loop_.clock().now();
  if (waiting_.empty() && link->admits_bulk(now)) {
    loop_.peers().send(peer, PeerLane::bulk, std::move(request), deadline, std::move(done));
    return;
  }
  if (closing_ || waiting_.size() >= waiting_max) {
    reject(std::move(done));
    return;
  }
  waiting_.push_back({peer, std::move(link), std::move(request), now + (deadline - now) / 2,
                      deadline, std::move(done)});
  if (waiting_.size() == 1) nursery_.spawn(release());
}

Task<void> BulkGate::close() {
  closing_ = true;
  co_await nursery_.close();
}

Task<void> BulkGate::release() {
  Clock& clock = loop_.clock();
  do {
    co_await sleep_until(clock, clock.now() + bulk_check_interval);
    release_due();
  } while (!waiting_.empty());
}

void BulkGate::release_due() {
  const Instant now = loop_.clock().now();
  for (Waiting& call : std::exchange(waiting_, {})) {
    if (!closing_ && call.link->admits_bulk(now))
      loop_.peers().send(call.peer, PeerLane::bulk, std::move(call.request), call.deadline,
                         std::move(call.done));
    else if (closing_ || now + bulk_check_interval >= call.give_up_at)
      reject(std::move(call.done));
    else
      waiting_.push_back(std::move(call));
  }
}

void BulkGate::reject(Peers::Done done) {
  post_to(loop_.executor(), [done = std::move(done)]() mutable {
    done(Error{ErrorCode::busy, "bulk traffic to the region is at region_mib_per_second"});
  });
}

}  // namespace ouro::cluster
