#include "kv/repair/repair_homes.hpp"

#include "kv/repair/anti_entropy.hpp"
#include "kv/repair/arc_scrub.hpp"
#include "kv/repair/door.hpp"

#include <algorithm>
#include <iterator>

namespace ouro::kv {
namespace {

Task<Compared> differing_clocks(const HomeStore& store, const AntiEntropy& repair,
                                std::vector<ClockMark> marks) {
  Compared compared;
  for (const ClockMark& mark : marks) {
    Result<DotSet> clock = store.streams().visible_clock(mark.arc);
    if (!clock) clock = DotSet();  // an unavailable clock claims no dots
    if (clock->hash() != mark.hash) compared.different.push_back({mark.arc, std::move(*clock)});
    if (repair.fetches_remotely(mark.arc)) compared.fetching.push_back(mark.arc);
  }
  co_return compared;
}

Task<void> forget_cached_places(HomeStore& store) {
  store.committer().forget_places();
  co_return;
}

Task<void> apply_repair_control(AntiEntropy& repair, RepairControl control) {
  if (control.action == RepairControl::Action::run) {
    repair.hurry(control.arc);
  } else {
    repair.pause(control.action == RepairControl::Action::pause);
  }
  co_return;
}

}  // namespace

Task<Compared> RepairHomes::compare(std::vector<ClockMark> marks) {
  std::vector<std::vector<ClockMark>> by_home(repairs_.size());
  for (const ClockMark& mark : marks) by_home[homes_.loop_of(mark.arc)].push_back(mark);
  Compared all;
  for (std::size_t loop = 0; loop < by_home.size(); ++loop) {
    if (by_home[loop].empty()) continue;
    Task<Compared> comparing =
        homes_.on_loop(loop, differing_clocks(*homes_.home(loop).store, *repairs_[loop].repair,
                                              std::move(by_home[loop])));
    Compared some = co_await std::move(comparing);
    std::ranges::move(some.different, std::back_inserter(all.different));
    std::ranges::copy(some.fetching, std::back_inserter(all.fetching));
  }
  co_return all;
}

Task<Result<Agreement>> RepairHomes::agree(DotSet boots) {
  Agreement all;
  for (std::size_t loop = 0; loop < repairs_.size(); ++loop) {
    auto asking = homes_.on_loop(loop, repairs_[loop].repair->agree(boots));
    Result<Agreement> some = co_await std::move(asking);
    if (!some) co_return some.error();
    all.keeps_hints = all.keeps_hints || some->keeps_hints;
    std::ranges::move(some->arcs, std::back_inserter(all.arcs));
  }
  co_return all;
}

// A forgotten bucket name starts again at the first generation, so no row of it may remain.
Task<Result<OldNames>> RepairHomes::old_names(OldNamesOrder order) {
  for (std::size_t loop = 0; loop < repairs_.size(); ++loop) {
    Task<void> forgetting = homes_.on_loop(loop, forget_cached_places(*homes_.home(loop).store));
    co_await std::move(forgetting);
  }
  // agree() also makes every write admitted so far durable.
  DotSet nothing;
  const Result<Agreement> agreement = co_await agree(std::move(nothing));
  if (!agreement) co_return agreement.error();
  auto looking = homes_.on_loop(0, repairs_.front().repair->old_names(std::move(order)));
  Result<OldNames> names = co_await std::move(looking);
  if (names && agreement->keeps_hints) names->swept = false;
  co_return names;
}

Task<void> RepairHomes::control(RepairControl control) {
  for (std::size_t loop = 0; loop < repairs_.size(); ++loop) {
    Task<void> applying =
        homes_.on_loop(loop, apply_repair_control(*repairs_[loop].repair, control));
    co_await std::move(applying);
  }
}

Task<Result<KeyNotes>> RepairHomes::notes(NotesOrder order) {
  const ArcId arc = order.arc;
  return homes_.at_home(arc, repairs_[homes_.loop_of(arc)].repair->notes(std::move(order)));
}

Task<Result<Sums>> RepairHomes::sums(SumsOrder order) {
  const ArcId arc = order.arc;
  return homes_.at_home(arc, repairs_[homes_.loop_of(arc)].scrub->sums(std::move(order)));
}

}  // namespace ouro::kv
