#include "kv/replica/homes.hpp"

#include "kv/repair/anti_entropy.hpp"
#include "kv/repair/arc_scrub.hpp"
#include "kv/repair/door.hpp"
#include "kv/transfer/hand_over.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <iterator>
#include <memory>

namespace ouro::kv {

const Homes::Home& Homes::home(ArcId arc) const { return homes_[map_.loop_of(arc)]; }

template <class T>
Task<T> Homes::at_home(ArcId arc, Task<T> task) {
  if (map_.loop_of(arc) == here_) return task;
  return on_executor(home(arc).loop->executor(), std::move(task));
}

// What a home loop tells is heard on this one, before the result: both are posted here.
template <class Told>
UniqueFunction<void(Told)> Homes::heard_here(UniqueFunction<void(Told)> announce) {
  const auto hear = std::make_shared<UniqueFunction<void(Told)>>(std::move(announce));
  return [hear, here = homes_.at(here_).loop->executor()](Told told) {
    asio::post(here, [hear, told = std::move(told)]() mutable { (*hear)(std::move(told)); });
  };
}

Task<Result<Coordinated>> Homes::coordinate(LocalWrite write) {
  const ArcId arc = write.arc;
  if (write.announce && map_.loop_of(arc) != here_)
    write.announce = heard_here(std::move(write.announce));
  return at_home(arc, home(arc).store->coordinate(std::move(write)));
}

Task<std::vector<Status>> Homes::coordinate_all(std::vector<LocalWrite> writes,
                                                HomeStore::Announce announce) {
  const ArcId arc = writes.front().arc;
  if (map_.loop_of(arc) != here_) announce = heard_here(std::move(announce));
  return at_home(arc, home(arc).store->coordinate_all(std::move(writes), std::move(announce)));
}

Task<std::vector<Status>> Homes::apply_all(std::vector<AddressedFrame> frames,
                                           engine::Durability durability) {
  const ArcId arc = frames.front().arc;
  return at_home(arc, home(arc).store->apply_all(std::move(frames), durability));
}

Task<Status> Homes::sync(std::vector<ArcId> arcs) {
  const ArcId arc = arcs.front();
  return at_home(arc, home(arc).store->sync(std::move(arcs)));
}

Task<Status> Homes::apply(AddressedFrame told, engine::Durability durability) {
  const ArcId arc = told.arc;
  return at_home(arc, home(arc).store->apply(std::move(told), durability));
}

bool Homes::behind(ArcId arc, const std::function<bool(NodeId)>& reachable) const {
  const AntiEntropy* const repair = home(arc).repair;
  return repair != nullptr && repair->lag().behind(arc, reachable);
}

Task<Status> Homes::expire(ArcId arc, std::string data_key, WallTime now) {
  return at_home(arc, home(arc).store->expire(arc, std::move(data_key), now));
}

Task<Result<Pulled>> Homes::pull(PullOrder order, bool* source_failed) {
  const ArcId arc = order.arc;
  return at_home(arc, home(arc).receiver->pull(std::move(order), source_failed));
}

Task<Result<Content>> Homes::content(ArcId arc) {
  return at_home(arc, home(arc).receiver->content(arc));
}

Task<Status> Homes::hand_over(std::shared_ptr<const cluster::View> view, ArcId arc) {
  return at_home(arc, kv::hand_over(*home(arc).loop, *home(arc).store, std::move(view), arc));
}

Task<Status> Homes::drop(ArcId arc) { return at_home(arc, home(arc).receiver->drop(arc)); }

Task<Status> Homes::forget_clock(ArcId arc) {
  return at_home(arc, home(arc).store->forget_clock(arc));
}

Task<std::vector<ArcId>> Homes::list(const HomeStore& store) { co_return store.arcs(); }

Task<std::vector<ArcId>> Homes::arcs() {
  std::vector<ArcId> all;
  for (const Home& home : homes_) {
    Task<std::vector<ArcId>> listing = on_executor(home.loop->executor(), list(*home.store));
    const std::vector<ArcId> some = co_await std::move(listing);
    all.insert(all.end(), some.begin(), some.end());
  }
  co_return all;
}

Task<void> Homes::tell(HomeStore& store, unsigned bits) {
  static_cast<void>(store.follow(bits));  // what was not cut yet is cut by whoever needs it
  co_return;
}

Task<void> Homes::follow(unsigned bits) {
  for (const Home& home : homes_) {
    Task<void> told = on_executor(home.loop->executor(), tell(*home.store, bits));
    co_await std::move(told);
  }
}

Task<void> Homes::end_transfers() {
  for (const Home& home : homes_) {
    Task<void> ended = on_executor(home.loop->executor(), home.receiver->end());
    co_await std::move(ended);
  }
}

Task<std::optional<Message>> Homes::answer_transfer(NodeId from, Message request,
                                                    Instant deadline) {
  const Result<ArcId> arc = transfer_arc(request);
  if (!arc || home(*arc).source == nullptr) co_return std::nullopt;
  Task<Message> answer =
      at_home(*arc, home(*arc).source->answer(from, std::move(request), deadline));
  co_return co_await std::move(answer);
}

Task<Result<DotSet>> Homes::durable_clock(ArcId arc) {
  return at_home(arc, home(arc).store->durable_clock(arc));
}

Task<Result<DotSet>> Homes::look(const HomeStore& store, ArcId arc) {
  co_return store.visible_clock(arc);
}

Task<Result<DotSet>> Homes::visible_clock(ArcId arc) {
  return at_home(arc, look(*home(arc).store, arc));
}

Task<Compared> Homes::unlike(const HomeStore& store, std::vector<ClockMark> marks) {
  Compared compared;
  for (const ClockMark& mark : marks) {
    Result<DotSet> clock = store.visible_clock(mark.arc);
    if (!clock) clock = DotSet();  // of one that cannot be told now nothing is claimed
    if (clock->hash() != mark.hash) compared.different.push_back({mark.arc, std::move(*clock)});
  }
  co_return compared;
}

Task<Compared> Homes::compare(std::vector<ClockMark> marks) {
  std::vector<std::vector<ClockMark>> by_home(homes_.size());
  for (const ClockMark& mark : marks) by_home[map_.loop_of(mark.arc)].push_back(mark);
  Compared all;
  for (std::size_t i = 0; i < homes_.size(); ++i) {
    if (by_home[i].empty()) continue;
    Task<Compared> comparing = unlike(*homes_[i].store, std::move(by_home[i]));
    if (i != here_) comparing = on_executor(homes_[i].loop->executor(), std::move(comparing));
    Compared some = co_await std::move(comparing);
    std::ranges::move(some.different, std::back_inserter(all.different));
  }
  co_return all;
}

Task<Result<Agreement>> Homes::agree(DotSet boots) {
  Agreement all;
  for (const Home& home : homes_) {
    auto asking = on_executor(home.loop->executor(), home.repair->agree(boots));
    Result<Agreement> some = co_await std::move(asking);
    if (!some) co_return some.error();
    all.keeps_hints = all.keeps_hints || some->keeps_hints;
    std::ranges::move(some->arcs, std::back_inserter(all.arcs));
  }
  co_return all;
}

Task<void> Homes::forget_places(HomeStore& store) {
  store.forget_places();
  co_return;
}

// A forgotten name begins at the first generation again, of which no row is left.
Task<Result<OldNames>> Homes::old_names(OldNamesOrder order) {
  for (const Home& home : homes_) {
    Task<void> forgetting = on_executor(home.loop->executor(), forget_places(*home.store));
    co_await std::move(forgetting);
  }
  // What was let in before is durable with that.
  DotSet nothing;
  const Result<Agreement> agreement = co_await agree(std::move(nothing));
  if (!agreement) co_return agreement.error();
  const Home& any = homes_.front();
  auto looking = on_executor(any.loop->executor(), any.repair->old_names(std::move(order)));
  Result<OldNames> names = co_await std::move(looking);
  if (names && agreement->keeps_hints) names->swept = false;
  co_return names;
}

Task<Result<Sums>> Homes::sums(SumsOrder order) {
  const ArcId arc = order.arc;
  return at_home(arc, home(arc).scrub->sums(std::move(order)));
}

Task<Result<KeyNotes>> Homes::notes(NotesOrder order) {
  const ArcId arc = order.arc;
  return at_home(arc, home(arc).repair->notes(std::move(order)));
}

Task<void> Homes::control_one(AntiEntropy& repair, RepairControl control) {
  if (control.action == RepairControl::Action::run) {
    repair.hurry(control.arc);
  } else {
    repair.pause(control.action == RepairControl::Action::pause);
  }
  co_return;
}

Task<void> Homes::control(RepairControl control) {
  for (const Home& home : homes_) {
    Task<void> telling = on_executor(home.loop->executor(), control_one(*home.repair, control));
    co_await std::move(telling);
  }
}

}  // namespace ouro::kv
