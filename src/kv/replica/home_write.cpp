// What a client's write, and time, do to a key at its home.
#include "kv/model/retries.hpp"
#include "kv/model/shown.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/request.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t recent_max = 128;
constexpr std::uint64_t second = 1'000'000;

/// Remains are none of them.
std::size_t values_of(const Object& object) {
  return static_cast<std::size_t>(std::ranges::count(object.live, false, &Sibling::removed));
}

struct Extent {
  std::size_t values = 0, bytes = 0;
  bool fits = true;  ///< Into a record.
};
Extent extent_of(const Object& object) {
  return {values_of(object), bytes_of(object), object.live.size() <= sibling_count_max};
}

// A write that leaves the key no larger than it was is always welcome: it may be how somebody
// begins to tidy up what a merge brought together.
Status check_room(const Extent& before, const Extent& after, const LocalTerms& terms) {
  if (terms.restored_expiry && after.fits && after.bytes <= record_size_max) return {};
  const bool more = after.values > before.values;
  const bool larger = after.bytes > before.bytes;
  if (after.fits && (!more || after.values <= terms.siblings_max) &&
      (!larger || after.bytes <= siblings_size_max))
    return {};
  return Error{ErrorCode::invalid_argument,
               "the key has " + std::to_string(before.values) +
                   " concurrent values, as many as it may: read it, merge them, and write the "
                   "result with the Ouro-Context of that answer"};
}

Error reused() {
  return {ErrorCode::denied,
          "the idempotency key named another write of this key: give every write its own"};
}

// What the client's next write may replace: this one, and what was dead. Not the siblings that it
// was not shown.
DotSet context_after(const Object& object, DotSet context, const Dot& dot) {
  context.subtract(live_dots(object));
  // A dot cannot always be cut out of closed boots (DotSet::difference). Then they are left out
  // altogether, which is safe: a context that covers less only replaces less.
  for (const Sibling& sibling : object.live) {
    if (sibling.dot == dot || !context.contains(sibling.dot)) continue;
    DotSet node;
    node.add_closed({sibling.dot.actor.node, std::numeric_limits<Boot>::max()});
    context.subtract(node);
  }
  context.add(dot);
  return context;
}

Error context_missing() {
  return {ErrorCode::exists,
          "the key has a value, and its bucket wants every write to say what it replaces: read "
          "the key and send the Ouro-Context of that answer"};
}

Error not_registered() {
  return {ErrorCode::unreachable,
          "this run of the node is not registered yet: another replica must coordinate"};
}

/// Whether the write's stamp decides which value wins or, below feature level 2, dates something
/// that expires. A node whose stamps are far ahead leaves such a write to others.
bool goes_by_time(const LocalWrite& write) {
  return write.terms.conflicts == cluster::Conflicts::lww || write.terms.ttl_seconds > 0 ||
         (write.value && !write.value->idempotency_key.empty());
}

Error stamps_ahead() {
  return {ErrorCode::unreachable,
          "this node gave out stamps far ahead of its clock: another replica must coordinate"};
}

}  // namespace

Task<Result<Coordinated>> HomeStore::coordinate(LocalWrite write) {
  if (write.elsewhere) co_return coordinate_elsewhere(write);
  if (under_way_ >= under_way_max) co_return too_busy();
  const UnderWay counted(*this);
  const Hold hold(*this, write.data_key);
  const Status loaded = co_await load_key(write.arc, hold.key(), write.deadline);
  if (!loaded) co_return not_begun(loaded.error());
  Changes changes(*this);
  Result<Coordinated> result = write_key(write, hold.key(), changes);
  if (!result) co_return result;
  UniqueFunction<void()> queued;
  if (write.announce && arcs_[write.arc].parts == 0)
    queued = [&write, &result] { write.announce(*result); };
  const Status committed =
      co_await commit(std::move(changes), write.terms.durability, std::move(queued));
  if (!committed) co_return committed.error();
  co_return result;
}

/// Decides over the newest state of a key that is loaded. Until the changes are committed nothing
/// may be awaited, so that the state cannot change under the decision.
Result<Coordinated> HomeStore::write_key(LocalWrite& write, Keys::iterator key, Changes& changes) {
  if (const Status whole = parts_.reader.rebuilding().check(write.arc); !whole)
    return whole.error();
  if (const Status in = admit(write.arc, write.epoch); !in) return in.error();
  if (parts_.fence != nullptr && !parts_.fence->may_mint()) return not_registered();
  const TimeSpan time = time_of(write);
  // Stamps from a clock that was ahead would lead for as long as its error was large.
  if (time.steady != 0 && stamps_.ahead_of(time.latest)) {
    stamps_ = HybridClock();
    reserved_ = Stamp();
  }
  if (goes_by_time(write) && !write.last_resort && stamps_.ahead_of(time.earliest))
    return stamps_ahead();
  Draft draft{key->second.object, changes.seen(write.arc), {}};
  Coordinated result;
  const Status decided = decide(write, key->second, draft, result);
  if (!decided) return decided.error();
  changes.add(write.arc, key, std::move(draft));
  return result;
}

TimeSpan HomeStore::time_of(const LocalWrite& write) const {
  const WallTime here = parts_.clock.wall();
  const Instant now = parts_.clock.now();
  return write.time ? write.time->by(now) : TimeSpan{here, here, now};
}

Result<Coordinated> HomeStore::coordinate_elsewhere(LocalWrite& write) {
  if (const Status in = admit(write.arc, write.epoch); !in) return in.error();
  if (parts_.fence != nullptr && !parts_.fence->may_mint()) return not_registered();
  Draft draft{std::move(write.elsewhere->object), std::move(write.elsewhere->seen), {}};
  Coordinated result;
  const Status decided = decide(write, KeyState(), draft, result);
  if (!decided) return decided.error();
  return result;
}

/// What the write does to the key, into `draft`, and what is to be said of it.
Status HomeStore::decide(LocalWrite& write, const KeyState& key, Draft& draft,
                         Coordinated& result) {
  ArcState& arc = arcs_[write.arc];
  const cluster::Conflicts conflicts = write.terms.conflicts;
  const TimeSpan time = time_of(write);
  const std::uint64_t now = time.earliest;
  const DotSet passed = fold_passed(arc, write.data_key, draft.object);
  result.existed = !shown(draft.object.live, conflicts, now).empty();

  std::optional<EarlierWrite> earlier;
  if (write.value) earlier = find_earlier(draft.object.live, *write.value, time.steady);
  if (earlier && !earlier->same) return reused();
  if (earlier) {
    result.dot = earlier->dot;
    result.existed = result.existed || write.value->removed;  // until that delete
    if (parts_.statistics != nullptr) parts_.statistics->retries_found.add();
  } else {
    if (result.existed && write.terms.require_context && !write.context) return context_missing();
    // R1: whatever others tell of this run, no dot is minted that anybody knows.
    arc.counter = std::max(arc.counter, arc.seen.last_counter(parts_.self));
    if (arc.counter == counter_max) return not_registered();  // closed: this node was removed
    result.dot = {parts_.self, arc.counter + 1};
    const Extent before = extent_of(draft.object);
    replace(draft.object, draft.seen, result.dot, write);
    if (const Status room = check_room(before, extent_of(draft.object), write.terms); !room)
      return room;
    draft.learned.push_back(result.dot);
    draft.minted = result.dot;
    ++arc.counter;
    note_minted(arc, result.dot, write.data_key);
  }

  result.siblings = shown(draft.object.live, conflicts, now).size();
  // R5: the frame may arrive although this node loses what it has not on its disk yet. So it
  // vouches for that only where it carries the effect in full: that is this key. (A part under way
  // may have changed the key without naming dots; then the frame goes out after it, and all is
  // durable.)
  const DotSet& known = arc.parts == 0 && !write.elsewhere ? arc.durable : draft.seen;
  std::vector<Dot> names = key.on_its_way;
  names.push_back(result.dot);
  result.frame = frame_of(draft.object, known, std::move(names));
  result.context = context_after(draft.object, result.frame.context, result.dot);
  result.frame.context = without_others(arc, write.data_key, std::move(result.frame.context));
  draft.object.rest.subtract(passed);
  return {};
}

/// Gives the value its stamp, its date and its expiry. The last two come from the time and not from
/// the stamp, which may be ahead of it.
void HomeStore::date(Sibling& value, const Object& object, const LocalWrite& write) {
  const TimeSpan now = time_of(write);
  value.stamp = stamps_.tick(now.earliest);
  const std::uint64_t stamped = value.stamp.microseconds();
  const bool leads = stamped > now.earliest + static_cast<std::uint64_t>(clock_tolerance.count());
  if (leads && parts_.metadata != nullptr && parts_.metadata->view()->feature_level() >= 2)
    value.stamp_lead = stamped - now.earliest;
  // By whichever clock is right it does not end too early.
  if (value.removed)
    value.expires = end_of_delete(object.live, now.latest);
  else if (write.terms.restored_expiry)
    value.expires = *write.terms.restored_expiry;
  else if (write.terms.ttl_seconds > 0)
    value.expires = now.latest + write.terms.ttl_seconds * second;
}

/// Carries the write out over `object` (R4), and counts what nobody said to have seen.
void HomeStore::replace(Object& object, DotSet& seen, Dot dot, LocalWrite& write) {
  const std::size_t values = values_of(object);
  const DotSet live = live_dots(object);
  bool lost = false;
  if (write.context) {
    // Remains stand beside no value: this write keeps their receipts.
    for (const Sibling& sibling : object.live)
      if (sibling.removed) write.context->add(sibling.dot);
    // Where the last writer wins nothing stays beside a write that comes after it. What readers
    // were not shown any more was counted when it lost.
    if (write.terms.conflicts == cluster::Conflicts::lww) {
      const auto latest = shown(object.live, write.terms.conflicts, 0);
      lost = !latest.empty() && !write.context->contains(latest.front()->dot);
      write.context->add(live);
    }
  }
  std::vector<Receipt> receipts =
      receipts_for(object.live, write.context ? *write.context : live, time_of(write).steady);
  // What was replaced in one attempt is replaced in all.
  if (write.context)
    for (const Sibling& sibling : object.live)
      if (has_receipt(sibling, receipts)) write.context->add(sibling.dot);
  if (!write.value && !receipts.empty()) write.value.emplace().removed = true;
  if (write.value) {
    Sibling& value = *write.value;
    value.dot = dot;
    value.receipts = std::move(receipts);
    date(value, object, write);
    coordinate_put(object, seen, std::move(value), write.context);
  } else {
    coordinate_remove(object, seen, dot, write.context);
  }
  if (parts_.statistics == nullptr) return;
  if (!write.context) parts_.statistics->replaced_unseen.add(values);
  if (lost) parts_.statistics->lww_discarded.add();
}

/// Replicas may hear of the two in any order, and of the receipt after it was forgotten. So it is a
/// delete like any other, with a dot of its own: who has that has its effect. Each replica may make
/// one.
std::optional<Dot> HomeStore::remove_replaced(ArcState& arc, const std::string& key, Object& object,
                                              DotSet& seen) {
  const DotSet replaced = replaced_attempts(object.live, parts_.clock.wall());
  if (replaced.empty() || (parts_.fence != nullptr && !parts_.fence->may_mint()))
    return std::nullopt;
  const std::uint64_t last = std::max(arc.counter, seen.last_counter(parts_.self));
  if (last == counter_max) return std::nullopt;
  arc.counter = last + 1;
  const Dot dot{parts_.self, arc.counter};
  coordinate_remove(object, seen, dot, replaced);
  note_minted(arc, dot, key);
  return dot;
}

void HomeStore::note_minted(ArcState& arc, Dot dot, const std::string& key) {
  arc.recent.emplace_back(dot, key);
  if (arc.recent.size() > recent_max) arc.recent.pop_front();
}

Task<Status> HomeStore::expire(ArcId arc_id, std::string data_key, WallTime now) {
  if (under_way_ >= under_way_max) co_return too_busy();
  const UnderWay counted(*this);
  const Hold hold(*this, std::move(data_key));
  const Status loaded = co_await load_key(arc_id, hold.key());
  if (!loaded) co_return loaded;
  if (const Status in = part(arc_id); !in) co_return in;
  if (dropping(arc_id) || parted_from(arc_id, hold.key()->first)) co_return Status();
  Draft draft{hold.key()->second.object, arcs_[arc_id].seen, {}};
  const std::size_t dropped = drop_expired(draft.object, conflicts_of(hold.key()->first), now);
  if (dropped == 0) co_return Status();
  if (parts_.statistics != nullptr) parts_.statistics->expired.add(dropped);
  // Not synced: what is forgotten with the power has expired all the same.
  Changes changes(*this);
  changes.add(arc_id, hold.key(), std::move(draft));
  co_return co_await commit(std::move(changes), engine::Durability::os);
}

}  // namespace ouro::kv
