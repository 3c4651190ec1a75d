#include "kv/maintenance/bucket_sweep.hpp"

#include "kv/flow/committed.hpp"
#include "kv/flow/in_pieces.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/sweep_mark.hpp"
#include "runtime/on_lane.hpp"

#include <utility>

namespace ouro::kv {
namespace {

/// The time that writes which were under way at a drop get to arrive.
Duration sweep_grace(Duration interval) { return interval / 5; }

}  // namespace

BucketSweep::BucketSweep(Parts parts)
    : Worker("bucket_sweep", parts.loop, parts.interval - sweep_grace(parts.interval)),
      parts_(std::move(parts)) {}

Task<WorkerStep> BucketSweep::step() {
  const Status swept = co_await sweep_if_due();
  co_return WorkerStep::of(swept, parts_.interval - sweep_grace(parts_.interval));
}

Task<Status> BucketSweep::sweep_if_due() {
  const std::uint64_t newest = parts_.administration.state()->next_generation - 1;
  auto reading = on_lane<std::uint64_t>(parts_.lane, [&db = parts_.db] { return swept_up_to(db); });
  const Result<std::uint64_t> swept = co_await std::move(reading);
  if (!swept) co_return swept.error();
  if (*swept >= newest) {
    note_places_complete();
    co_return Status();
  }
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();  // as new, or newer
  co_await rest(sweep_grace(parts_.interval));
  if (closing()) co_return Status();
  // The builder of `names` could write the rows of a swept generation again.
  auto checking = on_lane<bool>(parts_.lane, [&db = parts_.db] { return is_indexed(db); });
  const Result<bool> indexed = co_await std::move(checking);
  if (!indexed) co_return indexed.error();
  if (!*indexed) co_return Error{ErrorCode::busy, "the key index is being built"};
  // Commits are ordered, so this one makes the writes that are queued before it visible.
  Status done = co_await record_swept(parts_.db, *swept);
  if (done) done = co_await sweep(view, parts_.may_lack_places);
  if (!done || closing()) co_return done;  // the next step begins again
  note_places_complete();
  co_return co_await record_swept(parts_.db, newest);
}

void BucketSweep::note_places_complete() {
  if (std::exchange(parts_.may_lack_places, false) && parts_.on_whole_sweep)
    parts_.on_whole_sweep();
}

Task<Status> BucketSweep::sweep(std::shared_ptr<const cluster::View> view, bool whole_table) {
  for (bool more = true; more && !closing();) {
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
      note_activity();
      start = std::move(piece->next);
      if (!start.empty()) co_await admit_in_pieces(parts_.governor, piece->visited);
    } while (!start.empty() && !closing());
  }
  co_return Status();
}

}  // namespace ouro::kv
