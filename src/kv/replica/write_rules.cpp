#include "kv/replica/write_rules.hpp"

#include "base/hash.hpp"
#include "cluster/state/quotas.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/text_record.hpp"
#include "kv/model/types/document.hpp"
#include "kv/model/types/document_history.hpp"
#include "kv/model/types/typed_write.hpp"
#include "kv/request.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <memory>
#include <span>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::uint64_t second = 1'000'000;
/// Dots of one key that are not durable yet. Each frame names them all, and may name 65,536.
constexpr std::size_t pending_dots_max = 32'768;

/// Remains are none of them.
std::size_t values_of(const Object& object) {
  return static_cast<std::size_t>(std::ranges::count(object.live, false, &Sibling::removed));
}

/// How many values a reader gets. Only siblings need shown(), which allocates.
std::size_t count_shown(const Object& object, const LocalTerms& terms, std::uint64_t now) {
  if (object.live.size() > 1 && terms.type == cluster::BucketType::value)
    return shown(object.live, terms.conflicts, now).size();
  const auto visible = [now](const Sibling& entry) { return is_visible(entry, now); };
  return std::ranges::any_of(object.live, visible) ? 1 : 0;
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
                   " concurrent values, which is the limit: read it, merge them, and write the "
                   "result with the Ouro-Context of that response"};
}

Error too_large_for_index() {
  return {ErrorCode::unsupported,
          "the key would be too large for an index of its bucket, which takes " +
              std::to_string(record_rows_max) + " rows of " + std::to_string(record_row_bytes_max) +
              " bytes together (and, if it has version 1, only " +
              std::to_string(indexed_json_max) +
              " bytes of JSON): shorten the indexed arrays, or split the value"};
}

/// What must not grow in a bucket that is over its quota. A counter has a fixed size, and keeps
/// it while a delete's floors are stored: a client sets a counter by a delete and an add.
std::size_t quota_size(const Object& object, cluster::BucketType type, std::uint64_t now) {
  if (type == cluster::BucketType::counter) return object.live.empty() ? 0 : 1;
  if (type == cluster::BucketType::document)
    return document_text(object.live, now).size() + document_meta(object.live, now).size();
  std::size_t size = 0;
  for (const Sibling& entry : object.live)
    if (is_visible(entry, now)) size += 1 + value_size_of(entry) + entry.meta.size();
  return size;
}

Error reused() {
  return {ErrorCode::denied,
          "the idempotency key was used for a different write of this key: use a new one for each "
          "write"};
}

// What the client's next write may replace: this one, and what was dead. Not the siblings that it
// was not shown.
DotSet context_after(const Object& object, DotSet context, const Dot& dot) {
  const auto is_other = [&dot](const Sibling& sibling) { return sibling.dot != dot; };
  if (std::ranges::any_of(object.live, is_other)) context.subtract(live_dots(object));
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

/// Whether a delete covers writes that this replica has not seen, and spares a value that may be
/// another attempt at one of them. Its hidden entry then shows late_records() that it was a delete.
bool may_spare_attempt(const Object& object, const DotSet& seen, const LocalWrite& write) {
  if (!write.context || seen.covers(*write.context)) return false;
  return std::ranges::any_of(object.live, [&write](const Sibling& value) {
    return !value.idempotency_key.empty() && !write.context->contains(value.dot);
  });
}

Error context_missing() {
  return {ErrorCode::exists,
          "the key has a value and its bucket requires a context: read the key and send the "
          "Ouro-Context of that response"};
}

Error not_registered() {
  return {
      ErrorCode::unreachable,
      "a replica that has restarted cannot coordinate writes until it reaches the metadata "
      "leader or, with regions, another node of its region: ouro doctor names the nodes to start"};
}

/// Whether the write's stamp decides which value wins, or the write dates something that expires. A
/// node whose stamps are far ahead leaves such a write to others.
bool goes_by_time(const LocalWrite& write) {
  return write.terms.conflicts == cluster::Conflicts::lww || write.terms.ttl_seconds > 0 ||
         write.terms.type == cluster::BucketType::document ||
         (write.value && !write.value->idempotency_key.empty());
}

/// The expiry that a write with keep_ttl takes over: the latest of the visible values that it
/// replaces, where 0 is never. Nothing if the key has no visible value.
std::optional<WallTime> kept_expiry(const Object& object, const LocalWrite& write) {
  std::vector<const Sibling*> values =
      shown(object.live, write.terms.conflicts, write.time->earliest);
  const auto stays = [&write](const Sibling* value) {
    return write.context && !write.context->contains(value->dot);
  };
  // If a concurrent write has already replaced what the context covers, its values stand in.
  // Otherwise two racing updates of an expiring key would leave a sibling that never expires.
  if (!std::ranges::all_of(values, stays)) std::erase_if(values, stays);
  std::optional<WallTime> latest;
  for (const Sibling* value : values) {
    if (value->expires == 0) return 0;
    latest = std::max<WallTime>(latest.value_or(0), value->expires);
  }
  return latest;
}

/// Whether a merge has left the frame's own copies of all its values, and nothing else. All
/// copies of a document's field are equal.
bool is_taken_over(const Object& before, const Object& after, const Frame& frame) {
  const auto was_here = [&before](const Sibling& value) {
    return (value.kind != EntryKind::field || value.removed) &&
           std::ranges::binary_search(before.live, value.dot, {}, &Sibling::dot);
  };
  const auto shape = [](const Sibling& value) { return std::pair(value.dot, value.value.size()); };
  return after.rest.empty() && std::ranges::equal(after.live, frame.live, {}, shape, shape) &&
         std::ranges::none_of(after.live, was_here);
}

const cluster::CounterSlot* slot_in(const cluster::View* view, const Actor& boot) {
  if (view == nullptr) return nullptr;
  const auto& slots = view->parts().counter_slots;
  const auto slot = slots.find(boot.node);
  return slot != slots.end() && slot->second.boot == boot.boot ? &slot->second : nullptr;
}

bool replaces_partial_values(const Object& object, const LocalWrite& write) {
  if (write.typed) return false;
  if (!write.context || write.terms.conflicts == cluster::Conflicts::lww) return true;
  return std::ranges::all_of(object.live, [&write](const Sibling& value) {
    return !is_partial(value) || write.context->contains(value.dot);
  });
}

Error stamps_ahead() {
  return {ErrorCode::unreachable,
          "this node issued timestamps far ahead of its clock: another replica must coordinate"};
}

}  // namespace

Error WriteRules::values_needed(bool only_for_rows) {
  needs_only_rows_ = only_for_rows;
  return {ErrorCode::would_block, "the key's values are not loaded"};
}

/// Whether a change can do without the key's partial values. `replaced`: it keeps none of them.
Status WriteRules::check_partial(HeldKey key, bool replaced) {
  if (replaced && (key->second.found_rows || !state_.is_indexed(key->first))) return {};
  return values_needed(replaced);
}

/// Checks that this run may mint dots, and fixes the time of the write.
Status WriteRules::begin(LocalWrite& write) const {
  if (parts_.fence != nullptr && !parts_.fence->may_mint()) return not_registered();
  const Instant now = parts_.clock.now();
  if (write.time) {
    write.time = write.time->by(now);
  } else {
    const WallTime here = parts_.clock.wall();
    write.time = TimeSpan{here, here, now};
  }
  return {};
}

Result<Coordinated> WriteRules::write_key(LocalWrite& write, HeldKey key, Changes& changes) {
  if (has_partial(key->second.object.live)) {
    const Status enough = check_partial(key, replaces_partial_values(key->second.object, write));
    if (!enough) return enough.error();
  }
  if (const Status begun = begin(write); !begun) return begun.error();
  const TimeSpan& time = *write.time;
  // Stamps from a clock that was ahead would lead for as long as its error was large.
  if (time.steady != 0 && state_.stamps.ahead_of(time.latest)) {
    state_.stamps = HybridClock();
    state_.reserved = Stamp();
  }
  if (goes_by_time(write) && !write.last_resort && state_.stamps.ahead_of(time.earliest))
    return stamps_ahead();
  Draft draft{key->second.object, changes.seen(write.arc), {}};
  Result<Coordinated> result = decide(write, key->first, key->second, draft);
  if (result) changes.add(write.arc, key, std::move(draft));
  return result;
}

Result<Coordinated> WriteRules::coordinate_elsewhere(LocalWrite& write) {
  if (const Status begun = begin(write); !begun) return begun.error();
  Draft draft{std::move(write.elsewhere->object), std::move(write.elsewhere->seen), {}};
  return decide(write, write.data_key, KeyState(), draft);
}

/// What the write does to the key, into `draft`, and what is to be said of it.
Result<Coordinated> WriteRules::decide(LocalWrite& write, const std::string& data_key,
                                       const KeyState& key, Draft& draft) {
  Coordinated result;
  ArcState& arc = state_.arcs[write.arc];
  const std::uint64_t now = write.time->earliest;
  const DotSet passed = state_.fold_passed(arc, data_key, draft.object);
  result.existed = count_shown(draft.object, write.terms, now) > 0;
  // R1: never allocate a dot that the clock already has, whichever node reported it.
  arc.counter = state_.last_counter(arc, draft.seen);
  if (counter_max - arc.counter < sibling_count_max)
    return not_registered();  // this node was removed
  result.dot = {parts_.self, arc.counter + 1};
  const bool indexed = state_.is_indexed(data_key);
  // A node that stands in has no state of the key but the draft.
  const std::vector<Sibling> fetched =
      indexed && write.elsewhere ? draft.object.live : std::vector<Sibling>();
  if (const Status changed = change_key(write, data_key, key, draft, result); !changed)
    return changed.error();
  if (indexed) {
    draft.rows = write.elsewhere ? state_.indexes->changes(data_key, fetched, draft.object.live)
                                 : state_.row_changes(data_key, key, draft.object.live);
    if (draft.rows->outgrows_index && !write.terms.restored_expiry) return too_large_for_index();
  } else if (state_.indexes) {
    draft.rows.emplace();  // none, so the key is not looked up again
  }
  while (draft.learned.size() < draft.minted) {
    draft.learned.push_back({parts_.self, ++arc.counter});
    state_.note_minted(arc, draft.learned.back(), data_key);
  }

  result.siblings = count_shown(draft.object, write.terms, now);
  // R5: the frame may arrive although this node loses what it has not on its disk yet. So it
  // vouches for that only where it carries the effect in full: that is this key. (A part under way
  // may have changed the key without naming dots; then the frame goes out after it, and all is
  // durable.)
  const DotSet& known = arc.parts == 0 && !write.elsewhere ? arc.durable : draft.seen;
  DotSet context = filled_context(draft.object, known);
  for (const Dot& dot : key.on_its_way) context.add(dot);
  context.add(result.dot);
  const auto newer = std::span(draft.learned).subspan(draft.learned.empty() ? 0 : 1);
  for (const Dot& dot : newer) context.add(dot);
  if (write.replicated) {
    result.frame = {draft.object.live, HomeState::without_others(arc, data_key, context),
                    key.on_its_way};
    result.frame.names.push_back(result.dot);
    result.frame.names.insert(result.frame.names.end(), newer.begin(), newer.end());
  }
  if (!write.typed) result.context = context_after(draft.object, std::move(context), result.dot);
  draft.object.rest.subtract(passed);
  if (!result.frame.live.empty()) {
    result.record_head = encode_frame_head(result.frame.live);
    if (draft.object.rest.empty()) draft.record_head = result.record_head;
  }
  return result;
}

/// Applies the write to the draft, unless it is a retry or exceeds a quota.
Status WriteRules::change_key(LocalWrite& write, const std::string& data_key, const KeyState& key,
                              Draft& draft, Coordinated& result) {
  const std::uint64_t now = write.time->earliest;
  const bool limited = write.terms.over_quota && write.value && !write.value->removed;
  const std::size_t size = limited ? quota_size(draft.object, write.terms.type, now) : 0;
  const std::optional<EarlierWrite> archived = find_archived(write, data_key, draft);
  const Status changed = write.typed ? change_typed(write, key, archived, draft, result)
                                     : change_values(write, archived, draft, result);
  if (!changed) return changed.error();
  if (has_partial(draft.object.live)) {
    check(draft.minted == 0);  // a retry, which replicates the values that the key has
    return values_needed();
  }
  if (draft.minted == 0 && parts_.statistics != nullptr) parts_.statistics->retries_found.add();
  if (limited && quota_size(draft.object, write.terms.type, now) > size)
    return Error{ErrorCode::quota_exceeded, cluster::quota_exceeded_text};
  return {};
}

/// A retry changes nothing, and its response is that of the earlier write.
Status WriteRules::acknowledge_again(const EarlierWrite& earlier, const LocalWrite& write,
                                     Coordinated& result) const {
  if (!earlier.same) return reused();
  result.dot = earlier.dot;
  result.existed = result.existed || (write.value && write.value->removed);  // until that delete
  return {};
}

/// R19, for a request of a session that has no record here.
Status WriteRules::check_birth(const BirthFloor& floor, LocalWrite& write) const {
  // The key's records are kept for an hour from the write's stamp, which was taken before its
  // lookup. So the birth must not be ahead of that time.
  TimeSpan time = *write.time;
  if (write.begun != Stamp())
    time.latest -= time.earliest - std::min(time.earliest, write.begun.microseconds());
  const std::optional<WallTime> better = reject_birth(write.value->tag.birth, floor, time);
  if (!better) return {};
  write.lateness.birth = *better;
  if (parts_.statistics != nullptr) parts_.statistics->late_writes.add();
  return Error{ErrorCode::timeout, "the key may have forgotten this request"};
}

/// R25: the earlier attempt of a request with an opaque key, if the key has evicted its record.
std::optional<EarlierWrite> WriteRules::find_archived(const LocalWrite& write,
                                                      const std::string& data_key,
                                                      const Draft& draft) const {
  if (!write.value || write.value->idempotency_key.empty() || write.value->tag) return std::nullopt;
  const std::optional<ArchivedRequest> local =
      parts_.reader.archive().find(data_key, hash64(write.value->idempotency_key));
  for (const ArchivedRequest* const record : {local ? &*local : nullptr, write.archived.get()}) {
    if (record == nullptr || !record->answers_retries(write.time->steady)) continue;
    // The frame of a retry vouches for the attempt, which a rebuilt replica may have lost.
    if (!draft.seen.contains(record->dot) && !draft.object.rest.contains(record->dot)) continue;
    return EarlierWrite{
        record->dot, record->request.content == request_content(write.typed.get(), *write.value)};
  }
  return std::nullopt;
}

/// HistoryUpdate::seen. Nothing unless the write is of a document.
std::optional<DotSet> WriteRules::known_dots(const LocalWrite& write, const Object& object,
                                             const DotSet& seen) const {
  if (write.terms.type != cluster::BucketType::document) return std::nullopt;
  DotSet known = filled_context(object, seen);
  known.add(write.context ? *write.context : write.also_replaces);
  return known;
}

Status WriteRules::change_values(LocalWrite& write, std::optional<EarlierWrite> earlier,
                                 Draft& draft, Coordinated& result) {
  if (write.value)
    if (const auto recorded = find_earlier(draft.object.live, *write.value, write.time->steady))
      earlier = recorded;
  if (earlier) return acknowledge_again(*earlier, write, result);
  if (write.value && write.value->tag) {
    const BirthFloor floor = birth_floor(draft.object.live, write.value->tag.session);
    if (Status is_new = check_birth(floor, write); !is_new) return is_new;
  }
  if (result.existed && write.terms.require_context && !write.context) return context_missing();
  draft.minted = 1 + write.newer_values.size();
  const Extent before = extent_of(draft.object);
  replace(draft.object, draft.seen, result.dot, write);
  if (draft.minted > 1) add_newer_values(draft, result.dot, write);
  return check_room(before, extent_of(draft.object), write.terms);
}

/// Replaces only entries that are here: a context would cover fields and shares that must stay.
Status WriteRules::change_typed(LocalWrite& write, const KeyState& key,
                                std::optional<EarlierWrite> earlier, Draft& draft,
                                Coordinated& result) {
  check(write.value.has_value() && !write.context);
  std::vector<Sibling>& live = draft.object.live;
  TypedWriter writer(*write.typed, *write.value, live, *write.time);
  if (const auto recorded = writer.find_earlier()) earlier = recorded;
  if (earlier) {
    result.typed = std::make_shared<TypedResult>(writer.result(live));
    return acknowledge_again(*earlier, write, result);
  }
  if (write.value->tag)
    if (Status is_new = check_birth(writer.birth_floor(), write); !is_new) return is_new;
  if (key.on_its_way.size() > pending_dots_max) return state_.too_busy();
  date(*write.value, draft.object, write);
  const auto view = parts_.metadata != nullptr ? parts_.metadata->view() : nullptr;
  Result<Replacement> change = writer.apply(
      {result.dot, draft.seen, slot_in(view.get(), parts_.self),
       state_.retention(write.arc, 0).synced, known_dots(write, draft.object, draft.seen),
       write.elsewhere ? nullptr : state_.stable_writes(write.arc)});
  if (!change) return change.error();
  if (!change->entries.empty() &&
      has_long_history(change->entries.front(), state_.long_histories.kept_bytes))
    state_.long_histories.requested.insert(write.arc);
  draft.minted = std::max<std::size_t>(1, change->entries.size());
  coordinate_remove(draft.object, draft.seen, result.dot, change->replaced);
  // What other replicas have seen and this one has not is dead, or it would have been merged. One
  // of them may be the only one that knows of a delete.
  if (write.terms.type == cluster::BucketType::document)
    draft.object.rest.add(write.also_replaces.difference(draft.seen));
  draft.seen.add(Interval{parts_.self, result.dot.counter, result.dot.counter + draft.minted - 1});
  live.insert(std::ranges::upper_bound(live, result.dot, std::less<>(), &Sibling::dot),
              std::move_iterator(change->entries.begin()),
              std::move_iterator(change->entries.end()));
  if (live.size() > sibling_count_max || bytes_of(draft.object) > record_size_max)
    return Error{ErrorCode::invalid_argument, "the key has too many concurrent parts: delete it"};
  result.typed = std::make_shared<TypedResult>(writer.result(live));
  return {};
}

/// A write that took its stamp before its lookup raises it only above the key's entries.
Stamp WriteRules::stamp_for(const Object& object, const LocalWrite& write) {
  const WallTime now = write.time->earliest;
  HybridClock clock(write.begun);
  if (write.begun == Stamp() || clock.ahead_of(now) || state_.stamps.ahead_of(now))
    return state_.stamps.tick(now);
  for (const Sibling& entry : object.live) clock.observe(entry.stamp, now);
  const Stamp stamp = clock.tick(0);
  state_.stamps.observe(stamp, now);
  return stamp;
}

/// Gives the value its stamp, its date and its expiry. The last two come from the time and not from
/// the stamp, which may be ahead of it.
void WriteRules::date(Sibling& value, const Object& object, const LocalWrite& write) {
  const TimeSpan now = *write.time;
  value.stamp = stamp_for(object, write);
  const std::uint64_t stamped = value.stamp.microseconds();
  const bool leads = stamped > now.earliest + static_cast<std::uint64_t>(clock_tolerance.count());
  if (leads) value.stamp_lead = stamped - now.earliest;
  // By whichever clock is right it does not end too early.
  if (value.removed)
    value.expires = end_of_delete(object.live, now.latest);
  else if (write.terms.restored_expiry)
    value.expires = *write.terms.restored_expiry;
  else if (const auto kept = write.terms.keep_ttl ? kept_expiry(object, write) : std::nullopt)
    value.expires = *kept;
  else if (write.terms.ttl_seconds > 0)
    value.expires = now.latest + write.terms.ttl_seconds * second;
}

/// The records of what the write replaces. What was replaced in one attempt is replaced in all, so
/// this may extend the write's context.
Inherited WriteRules::inherit_records(const Object& object, LocalWrite& write) const {
  if (std::ranges::none_of(object.live, has_idempotency_records)) return {};
  const Retention retention = state_.retention(write.arc, write.time->steady);
  if (!write.context) return inherit(object.live, live_dots(object), retention);
  DotSet& context = *write.context;
  Inherited inherited = inherit(object.live, context, retention);
  bool extended = false;
  for (const Sibling& sibling : object.live) {
    if (context.contains(sibling.dot) || !has_receipt(sibling, inherited.receipts)) continue;
    context.add(sibling.dot);
    extended = true;
  }
  if (extended) inherited = inherit(object.live, context, retention);
  return inherited;
}

/// Carries the write out over `object` (R4), and counts what nobody said to have seen.
void WriteRules::replace(Object& object, DotSet& seen, Dot dot, LocalWrite& write) {
  const std::size_t values = values_of(object);
  const bool unconditional = !write.context;
  if (unconditional && !write.also_replaces.empty()) {
    write.context = std::move(write.also_replaces);
    write.context->add(live_dots(object));
  }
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
      write.context->add(live_dots(object));
    }
  }
  Inherited inherited = inherit_records(object, write);
  std::optional<DotSet> known = known_dots(write, object, seen);
  if (!write.value && (known || !inherited.empty() || may_spare_attempt(object, seen, write)))
    write.value.emplace().removed = true;
  if (write.value) {
    Sibling& value = *write.value;
    value.dot = dot;
    value.receipts = std::move(inherited.receipts);
    value.horizon = inherited.horizon;
    if (known)
      value.history = history_of_delete(object.live, value, *std::move(known), write.time->latest);
    date(value, object, write);
    coordinate_put(object, seen, std::move(value), write.context);
  } else {
    coordinate_remove(object, seen, dot, write.context);
  }
  if (parts_.statistics == nullptr) return;
  if (unconditional && write.terms.type == cluster::BucketType::value)
    parts_.statistics->replaced_unseen.add(values);
  if (lost) parts_.statistics->lww_discarded.add();
}

/// Gives LocalWrite::newer_values the dots that follow `dot`, and puts them beside its value.
void WriteRules::add_newer_values(Draft& draft, Dot dot, LocalWrite& write) {
  std::vector<Sibling>& live = draft.object.live;
  const auto at = std::ranges::upper_bound(live, dot, std::less<>(), &Sibling::dot);
  for (Sibling& value : write.newer_values) {
    ++dot.counter;
    value.dot = dot;
    write.terms.restored_expiry = value.expires;
    date(value, draft.object, write);
    draft.seen.add(dot);
  }
  live.insert(at, std::move_iterator(write.newer_values.begin()),
              std::move_iterator(write.newer_values.end()));
  settle(draft.object, draft.seen);
}

DotSet WriteRules::check_frame(const AddressedFrame& told, HeldKey key) {
  if (!told.unconditional) return {};
  const Dot& write = *told.unconditional;
  const KeyState& state = key->second;
  const auto is_missed = [&](const Sibling& value) {
    // Frames of one coordinator may overtake each other.
    const bool is_later = value.dot.actor == write.actor && value.dot.counter > write.counter;
    return !value.removed && !is_later && !told.frame.context.contains(value.dot);
  };
  if (std::ranges::none_of(state.object.live, is_missed)) return {};
  const ArcState& arc = state_.arcs[told.arc];
  DotSet context = filled_context(state.object, arc.durable);
  context.add(arc.passed.dead_for(key->first));
  context.add(live_dots(state.object));
  for (const Dot& dot : state.on_its_way) context.add(dot);
  return context;
}

bool WriteRules::merge_folded_frame(const AddressedFrame& told, HeldKey key, Changes& changes) {
  const KeyState& state = key->second;
  if (!is_folded(state.object.live) || told.late || told.frame.names.empty() ||
      told.unconditional || told.record_head.empty() || !state_.arcs[told.arc].passed.empty() ||
      state_.is_indexed(key->first))
    return false;
  Draft draft{state.object, changes.seen(told.arc), {}};
  std::optional<Change> merged = merge_folded(draft.object, draft.seen, told.frame);
  if (!merged) return false;
  // Only a root has idempotency records, so the fields can add no reason to keep the old ones.
  const WallTime now = parts_.clock.wall();
  if (!merged->replaced.empty() &&
      late_records(draft.object.live, merged->replaced, state_.retention(key->first, now)))
    return false;
  const Stamp newest = draft.object.live.front().stamp;
  state_.stamps.observe(newest, now);
  if (state_.stamps.last() < newest) return false;  // it is far ahead, but a field's may not be
  draft.learned = std::move(merged->learned);
  draft.record_head = told.record_head;
  changes.add(told.arc, key, std::move(draft));
  return true;
}

Result<bool> WriteRules::merge_frame(const AddressedFrame& told, HeldKey key,
                                     engine::Durability durability, Changes& changes) {
  const ArcId arc_id = told.arc;
  const Frame& frame = told.frame;
  // A stamp far ahead of this clock is merged like any other; it only does not pull this clock
  // along.
  const WallTime now = parts_.clock.wall();
  for (const Sibling& sibling : frame.live) state_.stamps.observe(sibling.stamp, now);
  ArcState& arc = state_.arcs[arc_id];
  const KeyState& state = key->second;
  Draft draft;
  draft.object = state.object;
  draft.seen = changes.seen(arc_id);
  const DotSet passed = state_.fold_passed(arc, key->first, draft.object);
  Change merged = merge(draft.object, draft.seen, frame);
  if (has_partial(state.object.live)) {
    const Status enough = check_partial(key, !has_partial(draft.object.live));
    if (!enough) return enough.error();
  }
  draft.learned = std::move(merged.learned);
  const auto minted =
      state_.reconcile_retries(arc, key, draft.object, draft.seen, merged, told.repeated);
  if (!minted) return minted.error();
  draft.minted = minted->size();
  draft.learned.insert(draft.learned.end(), minted->begin(), minted->end());
  draft.object.rest.subtract(passed);
  state_.count(key->first, state.object, draft.object, merged);
  // Nothing new, and what is known is durable. (While changes of the key are under way the commit
  // is the wait for them: log order makes it durable after them.)
  const bool kept = (arc.synced && arc.pending == 0) || durability != engine::Durability::disk;
  if (!merged.object_changed && draft.learned.empty() && state.pending == 0 && kept &&
      arc.parts == 0)
    return false;
  if (draft.minted == 0 && is_taken_over(state.object, draft.object, frame))
    draft.record_head = told.record_head;
  changes.add(arc_id, key, std::move(draft));
  return true;
}

}  // namespace ouro::kv
