#include "kv/repair/replica_scrub.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/reply.hpp"

#include <cstdint>
#include <memory>

namespace ouro::kv {
namespace {

Task<void> call_scrub(ArcScrub& scrub, void (ArcScrub::*action)()) {
  (scrub.*action)();
  co_return;
}

}  // namespace

// `from` counts the smallest possible arcs, so that it stays valid when the arcs are doubled.
Task<ScrubPiece> ReplicaScrub::advance(ScrubPosition position, bool manual) {
  if (position == ScrubPosition()) {
    postponed_.clear();
    co_await on_all_homes(&ArcScrub::begin_round);
  }
  if (position.from < ring::arc_count_max) co_return co_await visit(position, manual);
  if (!postponed_.empty()) co_return co_await retry(position);
  co_await on_all_homes(&ArcScrub::end_round);
  co_return ScrubPiece{.round_complete = true};
}

Task<void> ReplicaScrub::interrupt() { return on_all_homes(&ArcScrub::stop); }

Task<ScrubPiece> ReplicaScrub::visit(ScrubPosition position, bool manual) {
  const std::shared_ptr<const cluster::View> view = metadata_.view();
  const std::uint32_t count = view->ring().arc_count();
  const std::uint64_t width = ring::arc_count_max / count;
  const auto arc = static_cast<ring::Arc>(position.from / width);
  ScrubPiece piece;
  piece.next.from = (arc + 1) * width;
  const std::vector<unsigned> families = view->families();
  for (const unsigned family : families) {
    const ArcId id{arc, family, count};
    const ArcScrub::Outcome outcome = co_await compare(id, false);
    if (!outcome.responsible) continue;
    piece.findings += outcome.differences;
    if (!outcome.error.empty()) piece.error = outcome.error;
    if (!manual) piece.pause = pause_;
    if (outcome.complete) continue;
    ++piece.skipped;
    postponed_.push_back({id});
  }
  co_return piece;
}

Task<ScrubPiece> ReplicaScrub::retry(ScrubPosition position) {
  Postponed next = postponed_.front();
  postponed_.pop_front();
  const ArcScrub::Outcome outcome = co_await compare(next.arc, true);
  ++next.retries;
  if (outcome.responsible && !outcome.complete && next.retries < retries_max)
    postponed_.push_back(next);
  ScrubPiece piece{.next = position, .findings = outcome.differences};
  if (outcome.complete) piece.made_up = 1;
  piece.error = outcome.error;
  // Arcs that only wait for an owner share one pause, after the last of them.
  if (!postponed_.empty() && (outcome.attempted || postponed_.front().retries == next.retries))
    piece.pause = pause_;
  co_return piece;
}

Task<ArcScrub::Outcome> ReplicaScrub::compare(ArcId arc, bool is_retry) {
  for (const Home& home : homes_) {
    auto comparing = on_executor(home.loop->executor(), home.scrub->scrub(arc, is_retry));
    const ArcScrub::Outcome outcome = co_await std::move(comparing);
    if (outcome.responsible) co_return outcome;
  }
  co_return ArcScrub::Outcome();
}

Task<void> ReplicaScrub::on_all_homes(void (ArcScrub::*action)()) {
  for (const Home& home : homes_) {
    Task<void> calling = on_executor(home.loop->executor(), call_scrub(*home.scrub, action));
    co_await std::move(calling);
  }
}

}  // namespace ouro::kv
