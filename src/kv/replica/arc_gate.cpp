#include "kv/replica/arc_gate.hpp"

#include "base/check.hpp"
#include "kv/model/placed.hpp"
#include "kv/storage/dot_log_reader.hpp"
#include "kv/storage/halving.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

Error unknown_arc() {
  return {ErrorCode::stale_epoch, "the number of arcs has changed: try again"};
}

Error counted_elsewhere() {
  return {ErrorCode::stale_epoch, "the replicas of the key's bucket have changed: try again"};
}

/// The arcs of the families that have parted from `from` since, in whose name they are counted now.
std::vector<ArcId> parts_of(ArcId from, unsigned since, const cluster::View& view) {
  std::vector<ArcId> parts;
  for (const unsigned family : view.families()) {
    const ArcId part{from.arc, family, from.arc_count()};
    if (cluster::birth_of(family) > since && part.parent() == from) parts.push_back(part);
  }
  return parts;
}

void take_loaded(HomeState::KeyState& state, LocalObject local) {
  state.object = std::move(local.object);
  state.object.rest.subtract(local.passed);
  state.unsettled = !state.object.rest.empty();
  state.loaded = true;
}

/// The clock is in memory already, so most keys need one lookup. Only a stored rest is affected by
/// the arc's other rows.
Result<LocalObject> read_for_update(const HomeParts& parts, ArcId arc, const std::string& key) {
  engine::ReadOptions options;
  options.mode = ReadMode::cached;
  const Result<std::optional<SharedBytes>> row = parts.db.get(data_table, key, options);
  if (!row) return row.error();
  if (!*row) return LocalObject();
  Result<Object> object = decode_record(**row);
  if (!object) return object.error();
  if (!object->rest.empty()) return parts.reader.read_cached(arc, key);
  return LocalObject{std::move(*object), {}, {}};
}

}  // namespace

// Busy, so that the sender keeps the write as a hint and delivers it later.
Status ArcGate::admit(ArcId arc, Epoch epoch) {
  if (const Status whole = parts_.reader.rebuilding().check(arc); !whole)
    return Error{ErrorCode::busy, whole.error().message};
  return admit_stream(arc, epoch);
}

Status ArcGate::admit_stream(ArcId arc, Epoch epoch) {
  if (parts_.reader.rebuilding().seals(arc))
    return Error{ErrorCode::busy, "corrupt data of " + named(arc) + " is being removed"};
  if (Status in = enter(arc); !in) return in;
  if (state_.dropping(arc)) return being_dropped(arc);
  for (const ArcId other : state_.alone)
    if (other != arc && overlap(other, arc)) return being_dropped(other);
  if (parts_.fence == nullptr) return part(arc);
  const Epoch changed = parts_.fence->changed_at(arc);
  if (epoch < changed)
    return Error{ErrorCode::stale_epoch, "the request has epoch " + std::to_string(epoch) +
                                             ", but " + named(arc) + " changed at epoch " +
                                             std::to_string(changed)};
  ArcState& state = state_.arcs[arc];
  if (state.looked_at == changed) return {};
  if (Status parted = part(arc); !parted) return parted;
  // The news may have come between the two looks: then this is a request of before.
  if (parts_.fence->changed_at(arc) != changed) return admit_stream(arc, epoch);
  state.looked_at = changed;
  return {};
}

Status ArcGate::load_now(ArcId arc, HeldKey key) {
  if (Status in = enter(arc); !in) return in;
  // A request of before that comes late must not say where the key's changes are counted.
  if (state_.parted_from(arc, key->first)) return counted_elsewhere();
  key->second.arc = arc;
  if (key->second.loaded) return {};
  if (key->first.empty()) return {};  // no key: dots of the other half of a cut arc
  Result<LocalObject> local = read_for_update(parts_, arc, key->first);
  if (!local) return local.error();
  take_loaded(key->second, std::move(*local));
  return {};
}

Task<Status> ArcGate::load_key(ArcId arc, HeldKey key, Instant deadline) {
  const Status cached = load_now(arc, key);
  if (cached || cached.error().code != ErrorCode::would_block) co_return cached;
  const std::uint64_t drops = state_.arcs[arc].drops;
  const Deadline until{&parts_.clock, deadline};
  Result<LocalObject> local = co_await parts_.reader.read(arc, key->first, until);
  if (!local) co_return local.error();
  if (state_.arcs[key->second.arc].drops != drops)
    co_return Error{ErrorCode::busy, "the key's arc was removed from this node during the request"};
  // Another change of the key may have loaded it, and changed it, meanwhile.
  if (!key->second.loaded) take_loaded(key->second, std::move(*local));
  co_return Status();
}

Status ArcGate::arrive(ArcId arc) {
  if (Status in = enter(arc); !in) return in;
  return part(arc);
}

Status ArcGate::enter(ArcId arc) {
  if (arc.bits > state_.bits || state_.uncut)
    if (Status followed = follow(arc.bits); !followed) return followed;
  if (arc.bits < state_.bits || !state_.at_home(arc)) return unknown_arc();
  return {};
}

Status ArcGate::follow(unsigned bits) {
  if (bits > state_.bits) {
    state_.bits = bits;
    state_.uncut = true;
    // Before the first arc is cut: readers look for it under its old name no longer.
    parts_.reader.ring_has(bits);
  }
  while (true) {
    const auto coarse = std::ranges::find_if(state_.arcs, [this](const auto& entry) {
      return entry.first.bits < state_.bits && !entry.second.halved;
    });
    if (coarse == state_.arcs.end()) break;
    if (Status cut = halve(coarse->first, coarse->second); !cut) return cut;
  }
  state_.uncut = false;
  std::vector<ArcId> ids;
  for (const auto& [id, arc] : state_.arcs)
    if (!arc.halved) ids.push_back(id);
  for (const ArcId id : ids)
    if (Status parted = part(id); !parted) return parted;
  return {};
}

// Nothing is awaited here: the clock in memory and the batch in the queue say the same.
Status ArcGate::halve(ArcId id, ArcState& whole) {
  // They would lose their clocks and counters.
  check(!state_.arcs.contains(id.half(0)) && !state_.arcs.contains(id.half(1)));
  ArcRows rows;
  if (whole.clock_row) rows.clock = whole.seen;
  rows.parted = whole.parted;
  rows.passed = whole.passed;
  rows.dropping = whole.dropping;
  engine::Batch batch;
  cut_in_two(batch, id, rows);
  const bool had_rows = !batch.empty();
  if (had_rows) {
    if (Status queued = committer_.queue_now(std::move(batch)); !queued) return queued;
    state_.halved.push_back(id);
  }
  whole.passed.restart();
  for (const ring::Arc which : {0, 1}) {
    ArcState& half = state_.arcs[id.half(which)];
    half.seen = whole.seen;
    half.durable = whole.durable;
    half.lives = whole.lives;
    half.counter = whole.counter;
    half.recent = whole.recent;
    half.unsettled = whole.unsettled;
    half.grown = true;
    half.passed = whole.passed;
    // What is under way for the whole may change keys of this half, until finish_halving() knows
    // that it has ended.
    half.parts = had_rows ? 1 : 0;
    half.synced = false;
    half.last = ++state_.commits;
    half.clock_row = whole.clock_row;
    half.dropping = whole.dropping;
    half.drops = whole.drops;
    half.parted = whole.parted;
    half.marks_parted = whole.marks_parted;
    if (whole.stream_row) state_.expect_stream_row(half);
  }
  // The whole stays as a husk, for what is under way and still refers to it.
  whole.passed = Passed();
  whole.clock_row = whole.synced = false;
  state_.release_stream_row(whole);
  whole.halved = whole.dropping = true;
  for (auto& [name, state] : state_.keys) {
    const Result<DataKey> key = parse_data_key(name);
    if (state.arc == id && key) state.arc = half_of(id, key->token);
  }
  return {};
}

Status ArcGate::part(ArcId arc) {
  if (parts_.metadata == nullptr) return {};
  const std::shared_ptr<const cluster::View> view = parts_.metadata->view();
  if (view == nullptr || view->youngest() == 0) return {};
  const ArcId shared = arc.parent();
  ArcState& state = state_.arcs[shared];
  if (state.parted >= view->youngest()) return {};
  // Also where nothing is stored here: a node that stands in for others mints dots, too, and those
  // who part know them.
  for (const ArcId part : parts_of(shared, state.parted, *view))
    state_.arcs[part].counter = std::max(state_.arcs[part].counter, state.counter);
  if (state.dropping) {
    if (Status dropped = drop_parts(shared, state, *view); !dropped) return dropped;
  } else if (state.clock_row) {
    if (Status given = give_parts(shared, state, *view); !given) return given;
  }
  state.parted = view->youngest();
  // Nobody waits here for the marks of unsettled keys: there may be any number of them.
  if (!state.unsettled || state.dropping) state.marks_parted = state.parted;
  ++state_.partings;
  for (auto& [name, key] : state_.keys)
    if (key.arc == shared) key.arc = parted(*view, shared, name).value_or(shared);
  return {};
}

// Nothing is awaited here: the clocks in memory and the batch in the queue say the same.
Status ArcGate::give_parts(ArcId id, ArcState& arc, const cluster::View& view) {
  const std::vector<ArcId> parts = parts_of(id, arc.parted, view);
  // A stream that was under way begins anew for those who part; what it brought stays known.
  Passed passed = arc.passed;
  passed.restart();
  engine::Batch batch;
  batch.put(clocks_table, clock_key(id), encode_clock(arc.seen, view.youngest()));
  for (const ArcId part : parts) {
    batch.put(clocks_table, clock_key(part), encode_clock(arc.seen));
    if (!passed.empty()) batch.put(clocks_table, stream_key(part), passed.encode());
  }
  const Result<bool> copied = parts.empty() ? Result<bool>(true) : copy_log(batch, id, parts, view);
  if (!copied) return copied.error();
  std::map<ArcId, DotSet> inherited;
  if (!*copied && view.supports(Feature::range_streams))
    for (const ArcId part : parts) inherited[part] = arc.seen;
  for (const auto& [part, dots] : inherited)
    batch.put(clocks_table, inherited_key(part), encode_clock(dots));
  if (Status queued = committer_.queue_now(std::move(batch)); !queued) return queued;
  state_.inherited.merge(inherited);
  arc.grown = true;  // its marks may all have left it

  for (const ArcId part : parts) {
    ArcState& own = state_.arcs[part];
    own.seen = arc.seen;
    own.durable = arc.durable;
    own.lives = arc.lives;
    own.recent = arc.recent;
    own.unsettled = arc.unsettled;
    own.grown = true;
    own.passed = passed;
    own.synced = false;
    own.last = ++state_.commits;
    own.clock_row = true;
    // It may have changed keys of the bucket without naming their dots: see decide().
    if (arc.parts > 0 && !std::exchange(own.heir, true)) ++own.parts;
    if (!passed.empty()) state_.expect_stream_row(own);
  }
  return {};
}

/// What the dot log still names some owner may lack, and now lacks it in each part: of other
/// buckets' keys the dots alone. Returns false if the log is too long to copy at once;
/// ArcUpkeep::copy_inherited_log() then does it.
Result<bool> ArcGate::copy_log(engine::Batch& batch, ArcId from, const std::vector<ArcId>& parts,
                               const cluster::View& view) const {
  const std::size_t rows_max = view.supports(Feature::range_streams) ? 128 : 1024;
  const auto copy = [&](const Dot& dot, std::string_view data_key) {
    const std::optional<ArcId> now = parted(view, from, data_key);
    for (const ArcId part : parts)
      batch.put(changes_table, change_key(part, dot), now == part ? data_key : std::string_view());
  };
  std::size_t count = 0;
  Status read =
      DotLogReader(parts_.db, from).read_all([&](const Dot& dot, std::string_view data_key) {
        copy(dot, data_key);
        return ++count < rows_max;
      });
  for (const auto& [name, state] : state_.keys)  // on their way there
    if (state.arc == from)
      for (const Dot& dot : state.on_its_way) copy(dot, name);
  if (!read) return read.error();
  return count < rows_max;
}

/// What is being removed here is removed with all who part: nobody else knows of their share.
Status ArcGate::drop_parts(ArcId id, ArcState& arc, const cluster::View& view) {
  std::vector<ArcId> parts = parts_of(id, arc.parted, view);
  std::erase_if(parts, [this](ArcId part) { return state_.arcs[part].clock_row; });
  engine::Batch batch;
  for (const ArcId part : parts) batch.put(clocks_table, drop_key(part), std::string());
  if (batch.empty()) return {};
  if (Status queued = committer_.queue_now(std::move(batch)); !queued) return queued;
  for (const ArcId part : parts) state_.arcs[part].dropping = true;
  return {};
}

}  // namespace ouro::kv
