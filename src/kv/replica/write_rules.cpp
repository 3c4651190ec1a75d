#include "kv/replica/write_rules.hpp"

#include "base/hash.hpp"
#include "cluster/state/quotas.hpp"
#include "kv/model/floors.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/types/document.hpp"
#include "kv/model/types/document_history.hpp"
#include "kv/model/types/rendered.hpp"
#include "kv/model/types/typed_write.hpp"
#include "kv/request.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <memory>
#include <utility>

namespace ouro::kv {

/// What the rules change while they carry out a Mutation.
struct WriteDraft : HomeState::Draft {
  WriteDraft(const Mutation& mutation, TimeSpan now, Lateness& late)
      : asked(mutation),
        bucket(mutation.bucket()),
        time(now),
        lateness(late),
        value(mutation.entry()),
        context(mutation.covered),
        restored_expiry(mutation.restored.empty() ? mutation.terms.restored_expiry
                                                  : mutation.restored.front().expires) {}

  const Mutation& asked;
  const cluster::BucketProperties& bucket;
  TimeSpan time;
  Lateness& lateness;
  std::optional<Sibling> value;
  std::optional<DotSet> context;  ///< It grows by what else the write must replace.
  std::optional<WallTime> restored_expiry;
  Object object{};  ///< Of the key, until it is encoded as `record`.
};

namespace {

constexpr std::uint64_t second = 1'000'000;
/// Dots of one key that are not durable yet. Each frame names them all, and may name 65,536.
constexpr std::size_t pending_dots_max = 32'768;

/// Whether the write has an idempotency key that is no session key.
bool is_opaque(const WriteDraft& write) {
  return write.value && !write.value->idempotency_key.empty() && !write.value->tag;
}

/// Remains are none of them.
std::size_t values_of(const Object& object) {
  return static_cast<std::size_t>(std::ranges::count(object.live, false, &Sibling::removed));
}

/// How many values a reader gets. Only siblings need shown(), which allocates.
std::size_t count_shown(const Object& object, const cluster::BucketProperties& bucket,
                        std::uint64_t now) {
  if (object.live.size() > 1 && bucket.type == cluster::BucketType::value)
    return shown(object.live, bucket, now).size();
  const auto visible = [now](const Sibling& entry) { return is_visible(entry, now); };
  return std::ranges::any_of(object.live, visible) ? 1 : 0;
}

struct Extent {
  std::size_t values = 0, bytes = 0;
  bool fits = true;  ///< Into a record.
};
Extent extent_of(const Object& object) {
  return {values_of(object), size_of(object.live), object.live.size() <= sibling_count_max};
}

// A write that leaves the key no larger than it was is always welcome: it may be how somebody
// begins to tidy up what a merge brought together.
Status check_room(const Extent& before, const Extent& after, const WriteDraft& write) {
  if (write.restored_expiry && after.fits && after.bytes <= record_size_max) return {};
  const bool more = after.values > before.values;
  const bool larger = after.bytes > before.bytes;
  if (after.fits && (!more || after.values <= write.bucket.siblings_max) &&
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
bool may_spare_attempt(const WriteDraft& write) {
  if (!write.context || write.seen.covers(*write.context)) return false;
  return std::ranges::any_of(write.object.live, [&write](const Sibling& value) {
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
bool goes_by_time(const WriteDraft& write) {
  return write.bucket.conflicts == cluster::Conflicts::lww || write.asked.ttl() > 0 ||
         write.bucket.type == cluster::BucketType::document ||
         (write.value && !write.value->idempotency_key.empty());
}

/// The expiry that a write with keep_ttl takes over: the latest of the visible values that it
/// replaces, where 0 is never. Nothing if the key has no visible value.
std::optional<WallTime> kept_expiry(const WriteDraft& write) {
  std::vector<const Sibling*> values =
      shown(write.object.live, write.bucket.conflicts, write.time.earliest);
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

/// HistoryUpdate::seen. Nothing unless the write is of a document.
std::optional<DotSet> known_dots(const WriteDraft& write) {
  if (write.bucket.type != cluster::BucketType::document) return std::nullopt;
  DotSet known = filled_context(write.object, write.seen);
  known.add(write.context ? *write.context : write.asked.found.also_replaces);
  return known;
}

const cluster::CounterSlot* slot_in(const cluster::View* view, const Actor& boot) {
  if (view == nullptr) return nullptr;
  const auto& slots = view->parts().counter_slots;
  const auto slot = slots.find(boot.node);
  return slot != slots.end() && slot->second.boot == boot.boot ? &slot->second : nullptr;
}

bool replaces_partial_values(const Object& object, const Mutation& asked) {
  if (asked.typed) return false;
  if (!asked.covered || asked.bucket().conflicts == cluster::Conflicts::lww) return true;
  return std::ranges::all_of(object.live, [&asked](const Sibling& value) {
    return !is_partial(value) || asked.covered->contains(value.dot);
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
Result<WriteDraft> WriteRules::begin(const Mutation& asked, Lateness& lateness) const {
  if (parts_.fence != nullptr && !parts_.fence->may_mint()) return not_registered();
  const Instant now = parts_.clock.now();
  const WallTime here = asked.time ? 0 : parts_.clock.wall();
  const TimeSpan time = asked.time ? asked.time->by(now) : TimeSpan{here, here, now};
  return {boost::system::in_place_value, asked, time, lateness};
}

Result<ReplicatedWrite> WriteRules::write_key(const Mutation& asked, HeldKey key, Changes& changes,
                                              Lateness& lateness) {
  const Record& stored = key->second.record;
  if (stored.is_partial()) {
    const Status enough = check_partial(key, replaces_partial_values(stored.head(), asked));
    if (!enough) return enough.error();
  }
  Result<WriteDraft> begun = begin(asked, lateness);
  if (!begun) return begun.error();
  WriteDraft& write = *begun;
  const TimeSpan& time = write.time;
  // Stamps from a clock that was ahead would lead for as long as its error was large.
  if (time.steady != 0 && state_.stamps.ahead_of(time.latest)) {
    state_.stamps = HybridClock();
    state_.reserved = Stamp();
  }
  if (goes_by_time(write) && !asked.last_resort && state_.stamps.ahead_of(time.earliest))
    return stamps_ahead();
  Result<Object> object = stored.decode();
  if (!object) return object.error();
  write.object = *std::move(object);
  write.seen = changes.seen(asked.placed.arc);
  Result<ReplicatedWrite> result = decide(write, key->second);
  if (result) changes.add(asked.placed.arc, key, std::move(write));
  return result;
}

Result<ReplicatedWrite> WriteRules::coordinate_elsewhere(const Mutation& asked,
                                                         Lateness& lateness) {
  Result<WriteDraft> write = begin(asked, lateness);
  if (!write) return write.error();
  write->object = asked.found.elsewhere->object;
  write->seen = asked.found.elsewhere->seen;
  return decide(*write, KeyState());
}

/// What the write does to the key, into `write`, and what is to be said of it.
Result<ReplicatedWrite> WriteRules::decide(WriteDraft& write, const KeyState& key) {
  Result<ReplicatedWrite> decided;
  ReplicatedWrite& result = *decided;
  const std::string& data_key = write.asked.placed.data_key;
  ArcState& arc = state_.arcs[write.asked.placed.arc];
  Object& object = write.object;
  const DotSet passed = state_.fold_passed(arc, data_key, object);
  result.existed = count_shown(object, write.bucket, write.time.earliest) > 0;
  // R1: never allocate a dot that the clock already has, whichever node reported it.
  arc.counter = state_.last_counter(arc, write.seen);
  if (counter_max - arc.counter < sibling_count_max)
    return not_registered();  // this node was removed
  result.dot = {parts_.self, arc.counter + 1};
  const std::vector<Sibling> indexed = state_.indexed_entries(data_key, object);
  if (const Status changed = change_key(write, key, result); !changed) return changed.error();
  write.rows = state_.row_changes(data_key, key, indexed, object.live);
  if (write.rows.outgrows_index && !write.restored_expiry) return too_large_for_index();
  while (write.learned.size() < write.minted) {
    write.learned.push_back({parts_.self, ++arc.counter});
    state_.note_minted(arc, write.learned.back(), data_key);
  }

  result.siblings = count_shown(object, write.bucket, write.time.earliest);
  // R5: the frame may arrive although this node loses what it has not on its disk yet. So it
  // vouches for that only where it carries the effect in full: that is this key. (A part under way
  // may have changed the key without naming dots; then the frame goes out after it, and all is
  // durable.)
  const DotSet& known = arc.parts == 0 && !write.asked.found.elsewhere ? arc.durable : write.seen;
  DotSet context = filled_context(object, known);
  result.names = key.on_its_way;
  result.names.push_back(result.dot);
  if (write.minted > 1)
    result.names.insert(result.names.end(), write.learned.begin() + 1, write.learned.end());
  for (const Dot& dot : result.names) context.add(dot);
  if (write.asked.replicated) result.context = HomeState::without_others(arc, data_key, context);
  if (!write.asked.typed)
    result.client_context = context_after(object, std::move(context), result.dot);
  object.rest.subtract(passed);
  const bool has_rest = !object.rest.empty();
  if (has_rest) result.record = Record(Object{object.live, {}});
  write.record = Record(std::move(object));
  if (!has_rest) result.record = write.record;
  return decided;
}

/// Applies the write to its object, unless it is a retry or exceeds a quota.
Status WriteRules::change_key(WriteDraft& write, const KeyState& key, ReplicatedWrite& result) {
  const std::uint64_t now = write.time.earliest;
  const bool limited = write.asked.over_quota && write.value && !write.value->removed;
  const std::size_t size = limited ? quota_size(write.object, write.bucket.type, now) : 0;
  const std::optional<EarlierWrite> archived = find_archived(write);
  const bool crowded = is_opaque(write) && parts_.reader.archive().is_crowded(
                                               write.asked.name.bucket, write.time.steady);
  const std::vector<Sibling> before = crowded ? write.object.live : std::vector<Sibling>();
  const Status changed = write.asked.typed ? change_typed(write, key, archived, result)
                                           : change_values(write, archived, result);
  if (!changed) return changed.error();
  if (has_partial(write.object.live)) {
    check(write.minted == 0);  // a retry, which replicates the values that the key has
    return values_needed();
  }
  if (write.minted == 0 && !write.asked.terms.only_missing && parts_.statistics != nullptr)
    parts_.statistics->retries_found.add();
  if (limited && quota_size(write.object, write.bucket.type, now) > size)
    return Error{ErrorCode::quota_exceeded, cluster::quota_exceeded_text};
  const auto answers = [&write](const ArchivedRequest& evicted) {
    return evicted.answers_retries(write.time.steady);
  };
  if (crowded && std::ranges::any_of(evicted_requests(before, write.object.live), answers))
    return Error{ErrorCode::busy,
                 "no room is left to remember this Idempotency-Key for ten minutes, so nothing was "
                 "written: slow down, send session keys, or raise memory_mib"};
  return {};
}

/// A retry changes nothing, and its response is that of the earlier write.
Status WriteRules::acknowledge_again(const EarlierWrite& earlier, const WriteDraft& write,
                                     ReplicatedWrite& result) const {
  if (!earlier.same) return reused();
  result.dot = earlier.dot;
  result.existed = result.existed || (write.value && write.value->removed);  // until that delete
  return {};
}

/// R19, for a request of a session that has no record here.
Status WriteRules::check_birth(const BirthFloor& floor, WriteDraft& write) const {
  // The key's records are kept for an hour from the write's stamp, which was taken before its
  // lookup. So the birth must not be ahead of that time.
  TimeSpan time = write.time;
  if (write.asked.found.begun != Stamp())
    time.latest -= time.earliest - std::min(time.earliest, write.asked.found.begun.microseconds());
  const std::optional<WallTime> better = reject_birth(write.value->tag.birth, floor, time);
  if (!better) return {};
  write.lateness.birth = *better;
  if (parts_.statistics != nullptr) parts_.statistics->late_writes.add();
  return Error{ErrorCode::timeout, "the key may have forgotten this request"};
}

/// R25: the earlier attempt of a request with an opaque key, if the key has evicted its record.
std::optional<EarlierWrite> WriteRules::find_archived(const WriteDraft& write) const {
  if (!is_opaque(write)) return std::nullopt;
  const std::optional<ArchivedRequest> local = parts_.reader.archive().find(
      write.asked.placed.data_key, hash64(write.value->idempotency_key));
  for (const ArchivedRequest* const record :
       {local ? &*local : nullptr, write.asked.found.archived.get()}) {
    if (record == nullptr || !record->answers_retries(write.time.steady)) continue;
    // The frame of a retry vouches for the attempt, which a rebuilt replica may have lost.
    if (!write.seen.contains(record->dot) && !write.object.rest.contains(record->dot)) continue;
    return EarlierWrite{record->dot, record->request.content ==
                                         request_content(write.asked.typed.get(), *write.value)};
  }
  return std::nullopt;
}

Status WriteRules::change_values(WriteDraft& write, std::optional<EarlierWrite> earlier,
                                 ReplicatedWrite& result) {
  if (write.value)
    if (const auto recorded = find_earlier(write.object.live, *write.value, write.time.steady))
      earlier = recorded;
  // Like a retry, it replicates what the key has: a failed write may have left that only here.
  if (write.asked.terms.only_missing && result.existed)
    earlier =
        EarlierWrite{std::ranges::find(write.object.live, false, &Sibling::removed)->dot, true};
  if (earlier) return acknowledge_again(*earlier, write, result);
  if (write.value && write.value->tag) {
    const BirthFloor floor = birth_floor(write.object.live, write.value->tag.session);
    if (Status is_new = check_birth(floor, write); !is_new) return is_new;
  }
  if (result.existed && write.bucket.require_context && !write.context) return context_missing();
  write.minted = std::max<std::size_t>(1, write.asked.restored.size());
  const Extent before = extent_of(write.object);
  replace(write, result.dot);
  if (write.minted > 1) add_newer_values(write, result.dot);
  return check_room(before, extent_of(write.object), write);
}

/// Replaces only entries that are here: a context would cover fields and shares that must stay.
Status WriteRules::change_typed(WriteDraft& write, const KeyState& key,
                                std::optional<EarlierWrite> earlier, ReplicatedWrite& result) {
  check(write.value.has_value() && !write.context);
  std::vector<Sibling>& live = write.object.live;
  TypedWriter writer(*write.asked.typed, *write.value, live, write.time);
  if (const auto recorded = writer.find_earlier()) earlier = recorded;
  if (earlier) {
    result.typed = std::make_shared<TypedResult>(writer.result(live));
    return acknowledge_again(*earlier, write, result);
  }
  if (write.value->tag)
    if (Status is_new = check_birth(writer.birth_floor(), write); !is_new) return is_new;
  if (key.on_its_way.size() > pending_dots_max) return state_.too_busy();
  write.value->mark = {write.asked.demands.system, false};
  date(*write.value, write);
  const auto view = parts_.metadata != nullptr ? parts_.metadata->view() : nullptr;
  Result<Replacement> change = writer.apply(
      {result.dot, write.seen, slot_in(view.get(), parts_.self),
       state_.retention(write.asked.placed.arc, 0).synced, known_dots(write),
       write.asked.found.elsewhere ? nullptr : state_.stable_writes(write.asked.placed.arc)});
  if (!change) return change.error();
  if (!change->entries.empty() &&
      has_long_history(change->entries.front(), state_.long_histories.kept_bytes))
    state_.long_histories.requested.insert(write.asked.placed.arc);
  write.minted = std::max<std::size_t>(1, change->entries.size());
  coordinate_remove(write.object, write.seen, result.dot, change->replaced);
  // What other replicas have seen and this one has not is dead, or it would have been merged. One
  // of them may be the only one that knows of a delete.
  if (write.bucket.type == cluster::BucketType::document)
    write.object.rest.add(write.asked.found.also_replaces.difference(write.seen));
  write.seen.add(Interval{parts_.self, result.dot.counter, result.dot.counter + write.minted - 1});
  live.insert(std::ranges::upper_bound(live, result.dot, std::less<>(), &Sibling::dot),
              std::move_iterator(change->entries.begin()),
              std::move_iterator(change->entries.end()));
  if (live.size() > sibling_count_max || size_of(live) > record_size_max)
    return Error{ErrorCode::invalid_argument, "the key has too many concurrent parts: delete it"};
  result.typed = std::make_shared<TypedResult>(writer.result(live));
  return {};
}

/// A write that took its stamp before its lookup raises it only above the key's entries.
Stamp WriteRules::stamp_for(const WriteDraft& write) {
  const WallTime now = write.time.earliest;
  HybridClock clock(write.asked.found.begun);
  if (write.asked.found.begun == Stamp() || clock.ahead_of(now) || state_.stamps.ahead_of(now))
    return state_.stamps.tick(now);
  for (const Sibling& entry : write.object.live) clock.observe(entry.stamp, now);
  const Stamp stamp = clock.tick(0);
  state_.stamps.observe(stamp, now);
  return stamp;
}

/// Gives the value its stamp, its date and its expiry. The last two come from the time and not from
/// the stamp, which may be ahead of it.
void WriteRules::date(Sibling& value, const WriteDraft& write) {
  const Object& object = write.object;
  const TimeSpan now = write.time;
  const bool keeps_ttl = write.asked.terms.keep_ttl && !is_composite(write.bucket.type);
  value.stamp = stamp_for(write);
  // R27, however far ahead an entry is. This node's clock does not follow it.
  if (value.mark)
    for (const Sibling& entry : object.live)
      value.stamp = std::max(value.stamp, Stamp{entry.stamp.packed + 1});
  if (write.asked.terms.only_missing) value.stamp = backfill_stamp;
  const std::uint64_t stamped = value.stamp.microseconds();
  const bool leads = stamped > now.earliest + static_cast<std::uint64_t>(clock_tolerance.count());
  if (leads) value.stamp_lead = stamped - now.earliest;
  // By whichever clock is right it does not end too early.
  if (value.removed)
    value.expires = end_of_delete(object.live, std::max(now.latest, value.mark ? stamped : 0));
  else if (write.restored_expiry)
    value.expires = *write.restored_expiry;
  else if (const auto kept = keeps_ttl ? kept_expiry(write) : std::nullopt)
    value.expires = *kept;
  else if (write.asked.ttl() > 0)
    value.expires = now.latest + write.asked.ttl() * second;
}

/// The records of what the write replaces. What was replaced in one attempt is replaced in all, so
/// this may extend the write's context.
Inherited WriteRules::inherit_records(WriteDraft& write) const {
  const Object& object = write.object;
  if (std::ranges::none_of(object.live, has_idempotency_records)) return {};
  const Retention retention = state_.retention(write.asked.placed.arc, write.time.steady);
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

/// Applies the write to its object (R4), and counts the values that it replaces without a context.
void WriteRules::replace(WriteDraft& write, Dot dot) {
  Object& object = write.object;
  DotSet& seen = write.seen;
  const std::size_t values = values_of(object);
  const bool unconditional = !write.context;
  if (unconditional && !write.asked.found.also_replaces.empty()) {
    write.context = write.asked.found.also_replaces;
    write.context->add(live_dots(object));
  } else if (write.context && write.asked.demands.system != StrictMark::none) {
    // A floor that the majority knows to be dead has not raised the stamp, so it must die with it.
    write.context->add(write.asked.found.also_replaces.difference(seen));
  }
  bool lost = false;
  if (write.context) {
    // Remains stand beside no value: this write keeps their receipts. Nor does a backfill.
    for (const Sibling& sibling : object.live)
      if (sibling.removed || (is_backfill(sibling) && !write.asked.removes))
        write.context->add(sibling.dot);
    // What a replaced floor has hidden must not appear.
    write.context->add(below_floors(object.live, write.time.earliest, &*write.context));
    // Where the last writer wins nothing stays beside a write that comes after it. What readers
    // were not shown any more was counted when it lost.
    if (write.bucket.conflicts == cluster::Conflicts::lww) {
      const auto latest = shown(object.live, write.bucket.conflicts, 0);
      lost = !latest.empty() && !write.context->contains(latest.front()->dot);
      write.context->add(live_dots(object));
    }
  }
  Inherited inherited = inherit_records(write);
  std::optional<DotSet> known = known_dots(write);
  const bool is_floor = unconditional && write.asked.demands.system != StrictMark::none;
  if (!write.value && (is_floor || known || !inherited.empty() || may_spare_attempt(write)))
    write.value.emplace().removed = true;
  if (write.value) {
    Sibling& value = *write.value;
    value.mark = {write.asked.demands.system, is_floor && !write.asked.terms.only_missing};
    value.dot = dot;
    value.receipts = std::move(inherited.receipts);
    value.horizon = inherited.horizon;
    if (known)
      value.history = history_of_delete(object.live, value, *std::move(known), write.time.latest);
    date(value, write);
    coordinate_put(object, seen, std::move(value), write.context);
  } else {
    coordinate_remove(object, seen, dot, write.context);
  }
  if (parts_.statistics == nullptr) return;
  if (unconditional && write.bucket.type == cluster::BucketType::value)
    parts_.statistics->replaced_unseen.add(values);
  if (lost) parts_.statistics->lww_discarded.add();
}

/// Gives the further restored values the dots that follow `dot`, and puts them beside the first.
void WriteRules::add_newer_values(WriteDraft& write, Dot dot) {
  std::vector<Sibling> newer(write.asked.restored.begin() + 1, write.asked.restored.end());
  std::vector<Sibling>& live = write.object.live;
  const auto at = std::ranges::upper_bound(live, dot, std::less<>(), &Sibling::dot);
  for (Sibling& value : newer) {
    ++dot.counter;
    value.dot = dot;
    write.restored_expiry = value.expires;
    value.mark = {write.asked.demands.system, false};  // a floor would hide the earlier ones
    date(value, write);
    write.seen.add(dot);
  }
  live.insert(at, std::move_iterator(newer.begin()), std::move_iterator(newer.end()));
  settle(write.object, write.seen);
}

DotSet WriteRules::check_frame(const ReplicatedWrite& told, HeldKey key) {
  if (!told.unconditional) return {};
  const Dot& write = *told.unconditional;
  const KeyState& state = key->second;
  const auto is_missed = [&](const Sibling& value) {
    // Frames of one coordinator may overtake each other.
    const bool is_later = value.dot.actor == write.actor && value.dot.counter > write.counter;
    return !value.removed && !is_later && !told.context.contains(value.dot);
  };
  if (std::ranges::none_of(state.record.head().live, is_missed)) return {};
  const ArcState& arc = state_.arcs[told.arc];
  DotSet context = filled_context(state.record.head(), arc.durable);
  context.add(arc.passed.dead_for(key->first));
  context.add(live_dots(state.record.head()));
  for (const Dot& dot : state.on_its_way) context.add(dot);
  return context;
}

/// The usual frame simply succeeds what the key has, and is stored as it came. Nothing if it needs
/// a merge, which then also reports any error.
std::optional<HomeState::Draft> WriteRules::take_over(const ReplicatedWrite& told, HeldKey key,
                                                      const DotSet& seen) {
  const Record& stored = key->second.record;
  const Object &before = stored.head(), &after = told.record.head();
  // Several entries in a head may be concurrent, which HomeState::reconcile_retries() must see.
  if (after.live.size() > 1 || told.repeated != nullptr || told.record.size() > record_size_max ||
      !after.rest.empty() || !before.rest.empty() || !state_.arcs[told.arc].passed.empty() ||
      (stored.is_partial() && !check_partial(key, true)))
    return std::nullopt;
  const Result<EntryVersions> mine = stored.versions(), theirs = told.record.versions();
  if (!mine || !theirs) return std::nullopt;
  std::optional<Draft> draft(std::in_place, told.record, seen);
  auto learned = supersede(*mine, *theirs, told.context, told.names, draft->seen);
  if (!learned || learned->empty()) return std::nullopt;
  draft->learned = *std::move(learned);
  const WallTime now = parts_.clock.wall();
  if (std::ranges::any_of(before.live, has_idempotency_records) &&
      late_records(after.live, before.live, state_.retention(key->first, now)))
    return std::nullopt;
  if (state_.is_indexed(key->first)) {
    const Result<Object> old_one = stored.decode(), new_one = told.record.decode();
    if (!old_one || !new_one) return std::nullopt;
    draft->rows = state_.row_changes(key->first, key->second, old_one->live, new_one->live);
  }
  for (const EntryVersion& entry : *theirs) state_.stamps.observe(entry.stamp, now);
  return draft;
}

Result<bool> WriteRules::merge_frame(const ReplicatedWrite& told, HeldKey key,
                                     engine::Durability durability, Changes& changes) {
  if (std::optional<Draft> taken = take_over(told, key, changes.seen(told.arc))) {
    changes.add(told.arc, key, *std::move(taken));
    return true;
  }
  const KeyState& state = key->second;
  const Result<Frame> frame = told.frame();
  Result<Object> stored = state.record.decode();
  if (!frame || !stored) return frame ? stored.error() : frame.error();
  Object& object = *stored;
  // A stamp far ahead of this clock is merged like any other; it only does not pull this clock
  // along.
  const WallTime now = parts_.clock.wall();
  for (const Sibling& sibling : frame->live) state_.stamps.observe(sibling.stamp, now);
  ArcState& arc = state_.arcs[told.arc];
  const std::vector<Sibling> indexed = state_.indexed_entries(key->first, object);
  Draft draft{{}, changes.seen(told.arc)};
  const DotSet passed = state_.fold_passed(arc, key->first, object);
  Change merged = merge(object, draft.seen, *frame);
  if (state.record.is_partial()) {
    const Status enough = check_partial(key, !has_partial(object.live));
    if (!enough) return enough.error();
  }
  draft.learned = std::move(merged.learned);
  const auto minted = state_.reconcile_retries(arc, key, object, draft.seen, merged, told.repeated);
  if (!minted) return minted.error();
  draft.minted = minted->size();
  draft.learned.insert(draft.learned.end(), minted->begin(), minted->end());
  object.rest.subtract(passed);
  state_.count(key->first, state.record.head(), object, merged);
  // Nothing new, and what is known is durable. (While changes of the key are under way the commit
  // is the wait for them: log order makes it durable after them.)
  const bool kept = (arc.synced && arc.pending == 0) || durability != engine::Durability::disk;
  if (!merged.object_changed && draft.learned.empty() && state.pending == 0 && kept &&
      arc.parts == 0)
    return false;
  draft.rows = state_.row_changes(key->first, state, indexed, object.live);
  draft.record = Record(std::move(object));
  changes.add(told.arc, key, std::move(draft));
  return true;
}

}  // namespace ouro::kv
