#include "kv/rebuild/lost_dot_closer.hpp"

#include "base/feature.hpp"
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
    : parts_(parts),
      home_(home),
      gate_(gate),
      timer_(parts.loop.clock().make_timer()),
      nursery_(parts.loop.executor(), parts.loop.clock()) {}

void LostDotCloser::start() { nursery_.spawn(run()); }

Task<void> LostDotCloser::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

LostDotCloser::LostDots LostDotCloser::find_lost_dots() const {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  LostDots lost;
  if (!view->supports(Feature::lost_dot_closing) || view->target()) return lost;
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
Task<void> LostDotCloser::run() {
  const Clock& clock = parts_.loop.clock();
  std::optional<Epoch> begun;
  Duration pause{};
  Instant due{};
  while (!closing_) {
    if (LostDots found = find_lost_dots(); found != lost_) {
      lost_ = std::move(found);
      begun.reset();
      pause = parts_.limits.interval;
      due = clock.now() + own_write_lifetime;
    }
    if (!lost_.empty() && clock.now() >= due) {
      if (!begun) begun = parts_.metadata.view()->epoch();
      const bool fenced = co_await fence(*begun);
      if (fenced) co_await close_agreed_dots();
      due = clock.now() + pause;
      pause = std::min(2 * pause, lost_dots_pause_max);
    }
    if (!closing_) co_await timer_->wait_until(clock.now() + parts_.limits.interval);
  }
}

Task<bool> LostDotCloser::fence(Epoch begun) {
  const auto is_fenced = [this, begun] {
    const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
    return std::ranges::all_of(
        lost_, [&](const auto& entry) { return view->changed_at(entry.first.arc) > begun; });
  };
  if (is_fenced()) co_return true;
  cluster::CommandBody seal = cluster::SealBoots();
  const Instant deadline = parts_.loop.clock().now() + fence_timeout;
  auto sealing = parts_.administration.carry_out(std::move(seal), "a rebuilt node", deadline);
  static_cast<void>(co_await std::move(sealing));  // the view shows the outcome
  co_return is_fenced();
}

Task<std::vector<ArcId>> LostDotCloser::agreed_arcs() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const Actor self = home_.state().parts.self;
  std::uint64_t last = 1;
  for (const auto& [arc, dots] : lost_) last = std::max(last, dots.last_counter(self));
  const AgreeOrder order{view->epoch(), own_dots(home_.state(), last)};
  const AgreementPoll poll{parts_.loop, parts_.self, parts_.node, closing_};
  const std::optional<Agreements> answers = co_await poll.run(parts_.administration.state(), order);
  std::vector<ArcId> arcs;
  if (!answers || view->target()) co_return arcs;
  for (const auto& [arc, dots] : lost_)
    if (agreed_hash(arc, view->replicas(arc.arc, arc.n).reads, *answers)) arcs.push_back(arc);
  co_return arcs;
}

Task<void> LostDotCloser::close_agreed_dots() {
  const Epoch epoch = parts_.metadata.view()->epoch();
  const std::vector<ArcId> first = co_await agreed_arcs();
  if (first.empty()) co_return;
  // A hint may have reached an owner that had already responded.
  const std::vector<ArcId> second = co_await agreed_arcs();
  const std::uint64_t none_seen = DotSet().hash();
  for (const ArcId arc : second) {
    if (closing_ || parts_.metadata.view()->epoch() != epoch) co_return;
    if (gate_.covers(arc) || std::ranges::find(first, arc) == first.end()) continue;
    // After an error the dots are still missing, and are found again.
    static_cast<void>(co_await home_.upkeep().close_boots(arc, lost_.at(arc), none_seen));
  }
}

}  // namespace ouro::kv
