#include "kv/maintenance/bucket_sweep.hpp"

#include "base/feature.hpp"
#include "kv/flow/committed.hpp"
#include "kv/repair/in_pieces.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/sweep_mark.hpp"
#include "runtime/on_lane.hpp"

#include <utility>

namespace ouro::kv {

BucketSweep::BucketSweep(Parts parts)
    : parts_(std::move(parts)),
      timer_(parts_.loop.clock().make_timer()),
      nursery_(parts_.loop.executor(), parts_.loop.clock()) {}

void BucketSweep::start() { nursery_.spawn(run()); }

Task<void> BucketSweep::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

Task<void> BucketSweep::run() {
  // Releases up to 0.3.0 remove all rows of dropped places when they shut down during a sweep.
  bool may_lack_places = !parts_.metadata.view()->supports(Feature::identity_v5);
  while (!closing_) {
    // Writes that were under way at the drop get the last fifth of the interval to arrive.
    const Duration grace = parts_.interval / 5;
    if (!closing_) co_await timer_->wait_until(parts_.loop.clock().now() + parts_.interval - grace);
    const std::uint64_t newest = parts_.administration.state()->next_generation - 1;
    auto reading =
        on_lane<std::uint64_t>(parts_.lane, [&db = parts_.db] { return swept_up_to(db); });
    const Result<std::uint64_t> swept = co_await std::move(reading);
    if (closing_ || !swept) continue;
    if (*swept >= newest) {
      may_lack_places = false;
      continue;
    }
    const std::shared_ptr<const cluster::View> view = parts_.metadata.view();  // as new, or newer
    co_await timer_->wait_until(parts_.loop.clock().now() + grace);
    if (closing_) break;
    // The builder of `names` could write the rows of a swept generation again.
    auto checking = on_lane<bool>(parts_.lane, [&db = parts_.db] { return is_indexed(db); });
    const Result<bool> indexed = co_await std::move(checking);
    if (!indexed || !*indexed) continue;
    // Commits are ordered, so this one makes the writes that are queued before it visible.
    Status done = co_await record_swept(parts_.db, *swept);
    if (done) done = co_await sweep(view, may_lack_places);
    if (!done || closing_) continue;  // begun anew at the next look
    may_lack_places = false;
    static_cast<void>(co_await record_swept(parts_.db, newest));
  }
}

Task<Status> BucketSweep::sweep(std::shared_ptr<const cluster::View> view, bool whole_table) {
  for (bool more = true; more && !closing_;) {
    auto find = [&db = parts_.db, view] { return dropped_places(db, *view); };
    auto finding = on_lane<DroppedPlaces>(parts_.lane, std::move(find));
    Result<DroppedPlaces> found = co_await std::move(finding);
    if (!found) co_return found.error();
    if (std::exchange(whole_table, false)) found->to_read.set();
    more = found->more;
    const auto dropped = std::make_shared<const DroppedPlaces>(std::move(*found));
    std::string start;
    do {
      auto work = [&db = parts_.db, view, dropped, start] {
        return sweep_piece(db, *view, *dropped, start, ScanLimits());
      };
      auto reading = on_lane<SweepPiece>(parts_.lane, std::move(work));
      Result<SweepPiece> piece = co_await std::move(reading);
      if (!piece) co_return piece.error();
      if (!piece->batch.empty()) {
        const Status gone =
            co_await committed(parts_.db, std::move(piece->batch), engine::Durability::disk);
        if (!gone) co_return gone;
        removed_ += piece->keys;
      }
      start = std::move(piece->next);
      if (!start.empty()) co_await admit_in_pieces(parts_.governor, piece->visited);
    } while (!start.empty() && !closing_);
  }
  co_return Status();
}

}  // namespace ouro::kv
