#include "kv/replica/home_store.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "kv/model/shown.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

/// How much further than the last stamp the reserved ones reach: one more row every so often.
/// A restart may put stamps this far ahead of the time.
constexpr std::uint64_t reserve_microseconds = 100'000;
/// The same while stamps are ahead of the clock: they grow by single events then.
constexpr std::uint64_t reserve_ahead = 1'000;

using Committed = Result<engine::Sequence>;

/// The dots of values that a later one stands before, where the last writer wins.
std::vector<Dot> losers(const Object& object) {
  std::vector<Dot> dots;
  for (const Sibling* value : shown(object.live, cluster::Conflicts::siblings, 0))
    dots.push_back(value->dot);
  if (!dots.empty()) dots.erase(dots.begin());
  return dots;
}

/// Of a change that the engine had taken in. A disk that was too full for it says no_space, as does
/// an engine that takes nothing in; but only then is it known that nothing happened.
Error in_doubt(Error error) {
  if (error.code == ErrorCode::no_space) error.code = ErrorCode::io;
  return error;
}

/// A write that the engine did not take in.
void count_refusal(Statistics& statistics, const Error& error) {
  if (error.code == ErrorCode::busy) statistics.refusals[Refusal::bytes].add();
  if (error.code == ErrorCode::no_space) statistics.refusals[Refusal::disk].add();
}

}  // namespace

HomeStore::HomeStore(Parts parts)
    : parts_(parts), bits_(parts.map.bits), repaired_(parts.clock.wall()) {
  check(parts_.loop < parts_.map.loops);
}

Status HomeStore::load() {
  const std::string clocks = clock_prefix();
  const auto rows = parts_.db.scan(clocks_table, {clocks, prefix_end(clocks)});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<ArcId> id = parse_clock_key(rows->key());
    if (!id) return id.error();
    if (!at_home(*id)) continue;
    // Whether keys of the arc are unsettled is found out by the first settle().
    ArcState& arc = arcs_[*id];
    Result<DotSet> seen = decode_clock(rows->value(), &arc.parted);
    if (!seen) return seen.error();
    arc.seen = std::move(*seen);
    arc.durable = arc.seen;
    arc.clock_row = arc.unsettled = arc.grown = true;
    if (arc.parted != 0) ++partings_;
    bits_ = std::max<unsigned>(bits_, id->bits);  // ahead of a log that was cut short by a crash
  }
  if (const Status status = rows->status(); !status) return status;
  if (const Status stamps = load_stamps(); !stamps) return stamps;
  return load_streams();
}

// Those of all loops: their number may have changed since.
Status HomeStore::load_stamps() {
  const std::string prefix = stamp_prefix();
  const auto rows = parts_.db.scan(clocks_table, {prefix, prefix_end(prefix)});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    Reader reader(rows->value());
    const Stamp stamp{reader.fixed<std::uint64_t>()};
    if (!reader.finished())
      return Error{ErrorCode::corruption, "table clocks: the reserved stamps are malformed"};
    reserved_ = std::max(reserved_, stamp);
  }
  stamps_ = HybridClock(reserved_);
  return rows->status();
}

Error HomeStore::too_busy() const {
  if (parts_.statistics != nullptr) parts_.statistics->refusals[Refusal::writes].add();
  return {ErrorCode::busy, "too many writes are under way on this node: try again later"};
}

Task<Status> HomeStore::apply(AddressedFrame told, engine::Durability durability) {
  if (under_way_ >= under_way_max) co_return too_busy();
  const UnderWay counted(*this);
  const Hold hold(*this, std::move(told.data_key));
  const Status loaded = co_await load_key(told.arc, hold.key(), told.deadline);
  if (!loaded) co_return loaded.error();
  // Here and not before: what a clock read on this loop does not show is let in no more.
  if (const Status in = admit(told.arc, told.epoch); !in) co_return in.error();

  Changes changes(*this);
  if (!merge_frame(told.arc, hold.key(), told.frame, durability, changes)) co_return Status();
  const bool repaired =
      repairs(told, hold.key()->second.object, changes.all().front().draft.object);
  const Status committed = co_await commit(std::move(changes), durability);
  if (committed && repaired) repaired_.note(hold.key()->first, parts_.clock.wall());
  co_return committed;
}

bool HomeStore::merge_frame(ArcId arc_id, Keys::iterator key, const Frame& frame,
                            engine::Durability durability, Changes& changes) {
  // A stamp far ahead of this clock is merged like any other; it only does not pull this clock
  // along.
  for (const Sibling& sibling : frame.live) stamps_.observe(sibling.stamp, parts_.clock.wall());
  ArcState& arc = arcs_[arc_id];
  const KeyState& state = key->second;
  Draft draft;
  draft.object = state.object;
  draft.seen = changes.seen(arc_id);
  const DotSet passed = fold_passed(arc, key->first, draft.object);
  Change merged = merge(draft.object, draft.seen, frame);
  draft.learned = std::move(merged.learned);
  draft.minted = remove_replaced(arc, key->first, draft.object, draft.seen);
  if (draft.minted) draft.learned.push_back(*draft.minted);
  draft.object.rest.subtract(passed);
  count(key->first, state.object, draft.object, merged);
  // Nothing new, and what is known is durable. (While changes of the key are under way the commit
  // is the wait for them: log order makes it durable after them.)
  const bool kept = (arc.synced && arc.pending == 0) || durability != engine::Durability::disk;
  if (!merged.object_changed && draft.learned.empty() && state.pending == 0 && kept &&
      arc.parts == 0)
    return false;
  changes.add(arc_id, key, std::move(draft));
  return true;
}

cluster::Conflicts HomeStore::conflicts_of(std::string_view data_key) const {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key || parts_.metadata == nullptr) return cluster::Conflicts::siblings;
  return parts_.metadata->view()->bucket(key->bucket, key->generation).conflicts;
}

/// Of all replicas of a key one counts the values that lose there: the first whose copy is whole.
/// So each is counted once, whoever coordinated it and on whatever way it comes.
bool HomeStore::counts_losers(std::string_view data_key) const {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key || conflicts_of(data_key) != cluster::Conflicts::lww) return false;
  const std::shared_ptr<const cluster::View> view = parts_.metadata->view();
  const cluster::Replicas replicas =
      view->replicas(view->arc_of(key->token), view->bucket(key->bucket, key->generation).family());
  return !replicas.reads.empty() && replicas.reads.front() == parts_.self.node;
}

/// What a merge did away with.
void HomeStore::count(const std::string& data_key, const Object& before, const Object& after,
                      const Change& change) const {
  if (parts_.statistics == nullptr) return;
  parts_.statistics->cut_by_merge.add(change.cut);
  if (after.live.size() < 2 || !counts_losers(data_key)) return;
  const std::vector<Dot> known = losers(before);
  for (const Dot& dot : losers(after))
    if (std::ranges::find(known, dot) == known.end()) parts_.statistics->lww_discarded.add();
}

Task<Status> HomeStore::load_key(ArcId arc, Keys::iterator key, Instant deadline) {
  const Patience patience{&parts_.clock, deadline};
  if (patience.over()) co_return begun_too_late();
  if (const Status in = enter(arc); !in) co_return in;
  // A request of before that comes late must not say where the key's changes are counted.
  if (parted_from(arc, key->first)) co_return counted_elsewhere();
  key->second.arc = arc;
  if (key->second.loaded) co_return Status();
  const std::uint64_t drops = arcs_[arc].drops;
  if (key->first.empty()) co_return Status();  // no key: dots of the other half of a cut arc
  Result<LocalObject> local = co_await parts_.reader.read(arc, key->first, patience);
  if (!local) co_return local.error();
  if (arcs_[key->second.arc].drops != drops)
    co_return Error{ErrorCode::busy, "the key's arc was removed from this node meanwhile"};
  // Another change of the key may have loaded it, and changed it, meanwhile.
  if (!key->second.loaded) take_loaded(key, std::move(*local));
  co_return Status();
}

Status HomeStore::load_now(ArcId arc, Keys::iterator key) {
  if (const Status in = enter(arc); !in) return in;
  if (parted_from(arc, key->first)) return counted_elsewhere();
  key->second.arc = arc;
  if (key->second.loaded) return {};
  Result<LocalObject> local = parts_.reader.read_cached(arc, key->first);
  if (!local) return local.error();
  take_loaded(key, std::move(*local));
  return {};
}

void HomeStore::take_loaded(Keys::iterator key, LocalObject local) {
  KeyState& state = key->second;
  state.object = std::move(local.object);
  state.object.rest.subtract(local.passed);
  state.unsettled = !state.object.rest.empty();
  state.loaded = true;
}

Task<Status> HomeStore::commit(Changes changes, engine::Durability durability,
                               UniqueFunction<void()> queued_now) {
  engine::Batch batch = batch_of(changes);
  const Stamp reserve = reserve_stamps(batch);
  Status queued;
  std::uint64_t number = 0;
  auto start = [&](Reply<Committed> reply) {
    const auto done = std::make_shared<Reply<Committed>>(std::move(reply));
    queued = parts_.db.commit(std::move(batch), durability,
                              [done](Committed committed) { (*done)(std::move(committed)); });
    if (!queued) {
      if (parts_.statistics != nullptr) count_refusal(*parts_.statistics, queued.error());
      changes.return_dots();
      (*done)(queued.error());
      return;
    }
    reserved_ = std::max(reserved_, reserve);
    number = ++commits_;
    for (Changed& change : changes.all()) {
      install(change);
      arcs_[change.arc].synced = durability == engine::Durability::disk;
      arcs_[change.arc].last = number;
    }
    if (queued_now) queued_now();
  };
  auto waiting = await_reply<Committed>(start);
  const Committed committed = co_await std::move(waiting);
  if (!queued) co_return queued;
  for (const Changed& change : changes.all()) installed(change, committed.has_value());
  if (!committed) co_return in_doubt(committed.error());
  // The log keeps the order.
  if (durability == engine::Durability::disk) synced_commits_ = std::max(synced_commits_, number);
  co_return Status();
}

/// The change is on its way to the disk: from now on it is the newest state.
void HomeStore::install(Changed& change) {
  ArcState& arc = arcs_[change.arc];
  KeyState& state = change.key->second;
  Draft& draft = change.draft;
  change.life = arc.lives;
  arc.grown = arc.grown || !draft.learned.empty();
  if (change.newest) arc.seen = std::move(draft.seen);
  if (state.object.empty() && !draft.object.empty())
    if (const std::string place = place_row(change.key->first); !place.empty()) places_.add(place);
  state.object = std::move(draft.object);
  state.unsettled = !state.object.rest.empty();
  if (state.unsettled) arc.unsettled = arc.new_rest = true;
  arc.clock_row = true;
  state.on_its_way.insert(state.on_its_way.end(), draft.learned.begin(), draft.learned.end());
  ++state.pending;
  ++arc.pending;
  if (arc.watch != nullptr) arc.watch->note(change.key->first);
}

void HomeStore::installed(const Changed& change, bool durable) {
  const std::vector<Dot>& learned = change.draft.learned;
  KeyState& state = change.key->second;
  --state.pending;
  --arcs_[change.arc].pending;
  std::erase_if(state.on_its_way,
                [&](const Dot& dot) { return std::ranges::count(learned, dot) > 0; });
  const auto tell = [&](ArcState& arc) {
    if (!durable) return fall_back(arc);
    if (arc.lives != change.life) return;
    for (const Dot& dot : learned) arc.durable.add(dot);
  };
  // Where the arc was cut in two meanwhile the key's half is told; where the key's bucket has
  // parted from others, both.
  tell(arcs_[state.arc]);
  if (state.arc != change.arc && !arcs_[change.arc].halved) tell(arcs_[change.arc]);
}

/// Keeps the disk ahead of the stamps that are given out, so that a run whose wall clock was set
/// back goes on behind those of the one before. Answers what is reserved once the batch is queued.
/// Each run begins where the reserve of the last one ended, so that must not grow by restarts.
Stamp HomeStore::reserve_stamps(engine::Batch& batch) const {
  if (stamps_.last() <= reserved_) return reserved_;
  const std::uint64_t last = stamps_.last().microseconds();
  const std::uint64_t by_time = std::min(last, parts_.clock.wall()) + reserve_microseconds;
  const Stamp reserve{std::max(last + reserve_ahead, by_time) << 10};
  std::string value;
  put_fixed(value, reserve.packed);
  batch.put(clocks_table, stamp_key(parts_.loop), std::move(value));
  return reserve;
}

engine::Batch HomeStore::batch_of(const Changes& changes) const {
  engine::Batch batch;
  for (const Changed& change : changes.all()) {
    put_key(batch, change.arc, change.key, change.draft.object);
    if (change.newest)
      batch.put(clocks_table, clock_key(change.arc),
                encode_clock(change.draft.seen, arcs_.at(change.arc).parted));
    for (const Dot& dot : change.draft.learned)
      batch.put(changes_table, change_key(change.arc, dot), change.key->first);
  }
  return batch;
}

void HomeStore::put_key(engine::Batch& batch, ArcId arc, const Keys::iterator& key,
                        const Object& object) const {
  put_name(batch, key->first, key->second.object, object);
  if (object.empty()) {
    batch.remove(data_table, key->first);
  } else {
    batch.put(data_table, key->first, encode_record(object));
    const std::string place = key->second.object.empty() ? place_row(key->first) : std::string();
    if (!place.empty() && !places_.contains(place))
      batch.put(clocks_table, place, std::string_view());
  }
  const bool unsettled = !object.rest.empty();
  if (unsettled && !key->second.unsettled)
    batch.put(clocks_table, rest_key(arc, key->first), std::string());
  if (!unsettled && key->second.unsettled) batch.remove(clocks_table, rest_key(arc, key->first));
}

// Dots that are known to belong to other keys say nothing about this one: a frame that leaves them
// out has the same effect on the key and does not make the receiver remember dots that it never
// needs.
DotSet HomeStore::without_others(const ArcState& arc, const std::string& key, DotSet dots) const {
  DotSet others;
  Interval run;  // of others' dots, which were minted one after the other
  for (const auto& [dot, owner] : arc.recent) {
    if (owner == key) continue;
    const bool goes_on = run.last != 0 && dot.actor == run.actor && dot.counter == run.last + 1;
    if (run.last != 0 && !goes_on) others.add(run);
    run = {dot.actor, goes_on ? run.first : dot.counter, dot.counter};
  }
  if (run.last != 0) others.add(run);
  dots.subtract(others);
  return dots;
}

}  // namespace ouro::kv
