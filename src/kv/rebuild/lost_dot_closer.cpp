#include "kv/rebuild/lost_dot_closer.hpp"

#include "kv/maintenance/agreement_poll.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// Longer than the longest timeout of a write. Until then, this node may replicate it again at a
/// later epoch, which no fence stops.
constexpr Duration own_write_lifetime = std::chrono::seconds(65);
constexpr Duration lost_dots_pause_max = std::chrono::minutes(10);
constexpr Duration fence_timeout = std::chrono::seconds(5);

/// The dots of this run up to `last`.
DotSet own_dots(const HomeState& state, std::uint64_t last) {
  DotSet dots;
  if (last > state.counter_base())
    dots.add(Interval{state.parts.self, state.counter_base() + 1, last});
  return dots;
}

}  // namespace

LostDotCloser::LostDotCloser(BootCloser::Parts parts, HomeStore& home, const RebuildGate& gate)
    : Worker("lost_dot_closer", parts.loop),
      parts_(parts),
      home_(home),
      gate_(gate),
      backoff_(parts.limits.interval, lost_dots_pause_max) {}

LostDotCloser::LostDots LostDotCloser::find_lost_dots() const {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  LostDots lost;
  if (view->target()) return lost;
  const HomeState& state = home_.state();
  for (const auto& [id, arc] : state.arcs) {
    if (arc.lives == 0 || arc.counter == 0 || arc.dropping || gate_.covers(id)) continue;
    if (id.arc_count() != view->ring().arc_count()) continue;
    if (!view->replicas(id.arc, id.n).contains(parts_.node)) continue;
    DotSet missing = own_dots(state, arc.counter).difference(arc.seen);
    if (!missing.empty()) lost.emplace(id, std::move(missing));
  }
  return lost;
}

// The pauses grow because each poll makes the owners exchange their residual contexts.
Task<WorkerStep> LostDotCloser::step() {
  const Clock& clock = parts_.loop.clock();
  const Duration pause = parts_.limits.interval;
  if (LostDots found = find_lost_dots(); found != lost_) {
    lost_ = std::move(found);
    begun_.reset();
    backoff_.reset();
    due_ = clock.now() + own_write_lifetime;
  }
  if (lost_.empty()) co_return WorkerStep::idle(pause);
  if (clock.now() < due_) {
    if (begun_) co_return WorkerStep::unchanged(pause);
    co_return WorkerStep::waiting("writes from before the rebuild may still be in flight", pause);
  }
  if (!begun_) begun_ = parts_.metadata.view()->epoch();
  Status done = co_await fence(*begun_);
  if (done) done = co_await close_agreed_dots();
  due_ = clock.now() + backoff_.next();
  co_return WorkerStep::of(done, pause);
}

Task<Status> LostDotCloser::fence(Epoch begun) {
  const auto is_fenced = [this, begun] {
    const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
    return std::ranges::all_of(
        lost_, [&](const auto& entry) { return view->changed_at(entry.first.arc) > begun; });
  };
  if (is_fenced()) co_return Status();
  cluster::CommandBody seal = cluster::SealBoots();
  const Instant deadline = parts_.loop.clock().now() + fence_timeout;
  auto sealing = parts_.administration.carry_out(std::move(seal), "a rebuilt node", deadline);
  const Result<cluster::Applied> sealed = co_await std::move(sealing);
  if (is_fenced()) co_return Status();
  if (!sealed) co_return sealed.error();
  co_return Error{ErrorCode::busy, "the rebuilt arcs are not fenced yet"};
}

Task<Result<std::vector<ArcId>>> LostDotCloser::agreed_arcs() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const Actor self = home_.state().parts.self;
  std::uint64_t last = 1;
  for (const auto& [arc, dots] : lost_) last = std::max(last, dots.last_counter(self));
  const AgreeOrder order{view->epoch(), own_dots(home_.state(), last)};
  const AgreementPoll poll{parts_.loop, parts_.self, parts_.node, *this};
  const Result<Agreements> answers = co_await poll.run(parts_.administration.state(), order);
  if (!answers) co_return answers.error();
  if (view->target()) co_return Error{ErrorCode::busy, "a topology change is running"};
  std::vector<ArcId> arcs;
  for (const auto& [arc, dots] : lost_)
    if (agreed_hash(arc, view->replicas(arc.arc, arc.n).reads, *answers)) arcs.push_back(arc);
  if (arcs.empty()) co_return Error{ErrorCode::busy, "the replicas of the rebuilt arcs differ"};
  co_return arcs;
}

Task<Status> LostDotCloser::close_agreed_dots() {
  const Epoch epoch = parts_.metadata.view()->epoch();
  const Result<std::vector<ArcId>> first = co_await agreed_arcs();
  if (!first) co_return first.error();
  // A hint may have reached an owner that had already responded.
  const Result<std::vector<ArcId>> second = co_await agreed_arcs();
  if (!second) co_return second.error();
  const std::uint64_t none_seen = DotSet().hash();
  Status all;
  for (const ArcId arc : *second) {
    if (closing() || parts_.metadata.view()->epoch() != epoch)
      co_return Error{ErrorCode::stale_epoch, "the cluster has changed during the check"};
    if (gate_.covers(arc) || std::ranges::find(*first, arc) == first->end()) continue;
    // After an error the dots are still missing, and are found again.
    const Status closed = co_await home_.upkeep().close_boots(arc, lost_.at(arc), none_seen);
    if (!closed) all = closed;
  }
  co_return all;
}

}  // namespace ouro::kv
