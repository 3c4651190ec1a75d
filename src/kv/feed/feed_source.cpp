#include "kv/feed/feed_source.hpp"

#include "kv/feed/change_log.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/replica/homes.hpp"
#include "kv/scan/replica_check.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace ouro::kv {

namespace {

// How late a change may be noticed. Nothing is read while nothing is written.
constexpr Duration look_interval = std::chrono::milliseconds(20);
// Each changed arc makes the askers read it, so a busy node reports less often.
constexpr Duration look_interval_per_arc = std::chrono::microseconds(400);
constexpr Duration look_interval_max = std::chrono::milliseconds(100);
// How late a change may be noticed while no watched bucket is written.
constexpr Duration quiet_look_interval = std::chrono::milliseconds(500);

}  // namespace

Task<Activity> FeedSource::activity(ActivityOrder order, Instant deadline) {
  Activity told;
  told.run = parts_.run;
  while (true) {
    co_await look();
    told.last = activity_.last();
    // Of another run nothing is known here: the asker takes all arcs for changed.
    if (order.run != parts_.run) co_return told;
    if (activity_.last_written() > order.after || closing_ || parts_.clock.now() >= deadline) break;
    co_await sleep_until(parts_.clock, std::min(deadline, look_again_));
  }
  // Also at the deadline: the asker continues after `last`, and would never hear of these arcs.
  told.written = activity_.written_since(order.after);
  const std::set<ring::Arc> arcs =
      activity_.since(order.after, parts_.metadata.view()->ring().arc_count());
  told.arcs.assign(arcs.begin(), arcs.end());
  co_return told;
}

// Once for all who ask.
Task<void> FeedSource::look() {
  const Instant now = parts_.clock.now();
  if (now < look_again_) co_return;
  look_again_ = now + look_interval;
  if (looking_) co_return;  // the lane may finish two reads in either order
  const std::vector<BucketTag> written = take_written();
  if (written.empty() && now < quiet_until_) co_return;
  quiet_until_ = now + quiet_look_interval;
  const engine::Sequence newest = parts_.db.snapshot()->sequence();
  if (newest == looked_at_) co_return activity_.note_written(written);
  auto work = [&db = parts_.db] { return read_clock_hashes(db); };
  auto reading = on_lane<std::vector<ClockHash>>(parts_.lane, std::move(work));
  looking_ = true;
  const Result<std::vector<ClockHash>> hashes = co_await std::move(reading);
  looking_ = false;
  if (!hashes) co_return;  // the disk failed: reads and writes will say so
  const auto changed = static_cast<Duration::rep>(activity_.show(*hashes));
  look_again_ =
      std::max(look_again_, now + std::min(changed * look_interval_per_arc, look_interval_max));
  activity_.note_written(written);
  looked_at_ = newest;
}

std::vector<BucketTag> FeedSource::take_written() {
  std::vector<BucketTag> tags;
  if (parts_.homes == nullptr) return tags;
  writes_seen_.resize(parts_.homes->loop_count());
  for (std::size_t loop = 0; loop < writes_seen_.size(); ++loop) {
    const WatchedWrites& writes = parts_.homes->home(loop).store->committer().watched_writes();
    writes_seen_[loop] = writes.collect(writes_seen_[loop], tags);
  }
  return tags;
}

Task<Result<std::vector<ArcNews>>> FeedSource::changes(ChangesOrder order, Instant deadline) {
  Task<bool> catch_up = reach_epoch(parts_.metadata, parts_.clock, order.epoch, deadline);
  static_cast<void>(co_await std::move(catch_up));  // check_replica() says what is wrong
  std::vector<ring::Arc> arcs;
  for (const ArcTold& arc : order.arcs) arcs.push_back(arc.arc);
  const AskedArcs asked{order.epoch, order.arc_count, order.n, arcs};
  if (const Status ours = check_replica(*parts_.metadata.view(), asked, parts_.self); !ours)
    co_return ours.error();
  const LoopSemaphore::Permit permit = disk_reads_.try_acquire(1);
  if (!permit.granted())
    co_return Error{ErrorCode::busy, "too many watches are waiting for this node's disk"};
  auto work = [&db = parts_.db, order = std::move(order),
               closed = parts_.metadata.view()->parts().closed_boots] {
    return read_news(db, order, changes_at_once, closed.get());
  };
  auto reading = on_lane<std::vector<ArcNews>>(parts_.lane, std::move(work));
  Result<std::vector<ArcNews>> news = co_await std::move(reading);
  // What was removed from this node meanwhile must not look as if nothing had happened.
  if (const Status ours = check_replica(*parts_.metadata.view(), asked, parts_.self); !ours)
    co_return ours.error();
  co_return news;
}

}  // namespace ouro::kv
