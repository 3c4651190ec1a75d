#include "kv/replica/stream_merger.hpp"

#include "base/check.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

// Clients' requests get in between.
constexpr std::size_t loads_in_one_go = 16;

void put_passed(engine::Batch& batch, ArcId arc, const Passed& passed) {
  if (passed.empty()) {
    batch.remove(clocks_table, stream_key(arc));
  } else {
    batch.put(clocks_table, stream_key(arc), passed.encode());
  }
}

/// Of this node's copy alone; other errors are of the node, or of the moment.
bool cannot_be_read(const Error& error) {
  return error.code == ErrorCode::corruption || error.code == ErrorCode::io;
}

const Frame* frame_for(const std::vector<KeyFrame>& frames, std::string_view key) {
  const auto at = std::ranges::lower_bound(frames, key, {}, &KeyFrame::data_key);
  return at != frames.end() && at->data_key == key ? &at->frame : nullptr;
}

}  // namespace

/// What a part leaves behind, not installed yet.
struct StreamMerger::PartDraft {
  DotSet seen;
  Passed passed;
  std::vector<std::pair<HeldKey, Object>> changed;
  std::vector<std::pair<Dot, std::string_view>> learned;
  std::vector<std::string_view> unverified;  ///< See kv/repair/key_verifier.hpp.
};

StreamMerger::Watch::Watch(StreamMerger& merger, ArcId arc, std::string start, std::string end)
    : state_(merger.state_), arc_(arc), changed_{{std::move(start), std::move(end), {}}, {}} {
  HomeState::ChangedKeys*& place = state_.arcs[arc_].watch;
  check(place == nullptr);
  place = &changed_;
}

StreamMerger::Watch::~Watch() { state_.arcs[arc_].watch = nullptr; }

StreamMerger::Alone::Alone(StreamMerger& merger, ArcId arc) : state_(merger.state_), arc_(arc) {
  const std::vector<ArcId> here = state_.stored_arcs();
  // What was let in and is still queued has its clock row already.
  const auto beside = [arc](ArcId other) { return other != arc && overlap(other, arc); };
  if (std::ranges::none_of(here, beside)) state_.alone.insert(arc);
}

Task<Result<DotSet>> StreamMerger::durable_clock(ArcId id, Epoch fence) {
  if (const Status in = gate_.arrive(id); !in) co_return in.error();
  if (state_.dropping(id)) co_return being_dropped(id);
  const Epoch changed = parts_.fence != nullptr ? parts_.fence->changed_at(id) : fence;
  if (fence != 0 && changed < fence)
    co_return Error{ErrorCode::busy, "this node has not yet applied the change of " + named(id) +
                                         " at epoch " + std::to_string(fence)};
  if (fence != 0 && changed > fence)
    co_return Error{ErrorCode::stale_epoch,
                    named(id) + " has changed again at epoch " + std::to_string(changed)};
  // All that was let in is in this clock, and the log keeps the order: what is queued now is
  // durable after all of it.
  ArcState& arc = state_.arcs[id];
  const DotSet seen = arc.seen;
  if (arc.pending == 0 && arc.synced) co_return seen;
  engine::Batch batch;
  batch.put(clocks_table, clock_key(id), encode_clock(seen, state_.arcs[id].parted));
  UniqueFunction<void()> install([&arc] { arc.clock_row = true; });
  const Status durable = co_await committer_.queue(id, std::move(batch), std::move(install));
  if (!durable) co_return durable.error();
  co_return seen;
}

Result<DotSet> StreamMerger::visible_clock(ArcId id) const {
  if (id.bits != state_.bits || state_.uncut)
    return Error{ErrorCode::busy, "the arcs of this node are being split"};
  const auto arc = state_.arcs.find(id);
  const auto parent = state_.arcs.find(id.parent());
  if (parent != state_.arcs.end() && parent->second.clock_row &&
      parent->second.parted < cluster::birth_of(id.n))
    return Error{ErrorCode::busy, "the bucket is splitting from the arc's clock"};
  if (arc == state_.arcs.end()) return DotSet();
  if (arc->second.dropping) return being_dropped(id);
  if (arc->second.pending == 0 && arc->second.synced) return arc->second.seen;
  engine::ReadOptions options;
  options.mode = ReadMode::cached;
  const auto row = parts_.db.get(clocks_table, clock_key(id), options);
  if (!row) return row.error();
  return *row ? decode_clock((*row)->view()) : Result<DotSet>(DotSet());
}

Task<Status> StreamMerger::merge_part(StreamPart part, const Watch* watch) {
  Holds holds;
  Status unread;
  const Status held = co_await hold_changed(part, watch, holds, unread);
  if (!held) co_return held;
  const Status merged = co_await commit_part(std::move(part), holds);
  if (!merged) co_return merged;
  co_return unread;
}

// Every key that the part may change, in its newest state: those it names, those that were there,
// and those that came or changed since. When this returns none is missing, until the next await.
//
// Of a key that cannot be read here nothing is merged, and so its dots do not get into the clock
// (R12). A stretch that was passed over must have all of them.
Task<Status> StreamMerger::hold_changed(const StreamPart& part, const Watch* watch, Holds& holds,
                                        Status& unread) {
  std::set<std::string> names(part.local_keys.begin(), part.local_keys.end());
  for (const KeyFrame& frame : part.frames) names.insert(frame.data_key);
  if (watch != nullptr) names.insert(watch->changed().begin(), watch->changed().end());
  for (std::size_t looked_at = 0; looked_at < names.size();) {
    looked_at = names.size();
    for (const std::string& name : names) {
      if (holds.contains(name)) continue;
      if (holds.size() % loads_in_one_go == loads_in_one_go - 1)
        co_await sleep_until(parts_.clock, parts_.clock.now());
      auto hold = std::make_unique<Hold>(state_, name);
      const Status loaded = co_await gate_.load_key(part.arc, hold->key());
      if (!loaded && cannot_be_read(loaded.error())) {
        unread = Error{ErrorCode::corruption, loaded.error().message};
        if (part.passed) co_return unread;
        continue;
      }
      if (!loaded) co_return loaded;
      const std::string_view held = hold->key()->first;
      holds.emplace(held, std::move(hold));
    }
    if (watch != nullptr) names.insert(watch->changed().begin(), watch->changed().end());
  }
  co_return Status();
}

// Rule R6 for each key, over one clock that grows with them.
Result<StreamMerger::PartDraft> StreamMerger::merge_frames(ArcState& arc, const StreamPart& part,
                                                           const Holds& holds) {
  PartDraft draft{arc.seen, arc.passed, {}, {}, {}};
  const DotSet clock = part.passed ? part.passed->clock : DotSet();
  for (const auto& [name, hold] : holds) {
    const HeldKey key = hold->key();
    const Frame* told = frame_for(part.frames, name);
    Frame frame = told != nullptr ? *told : Frame();
    frame.context.add(clock);
    for (const Sibling& sibling : frame.live)
      state_.stamps.observe(sibling.stamp, parts_.clock.wall());
    Object object = key->second.object;
    // Where the clock was given up what is left here is news to it, and perhaps to others.
    for (const Sibling& sibling : object.live) {
      if (draft.seen.contains(sibling.dot)) continue;
      draft.seen.add(sibling.dot);
      draft.learned.emplace_back(sibling.dot, name);
      if (!frame.context.contains(sibling.dot)) draft.unverified.push_back(name);
    }
    const DotSet passed = state_.fold_passed(arc, key->first, object);
    const Change change = merge(object, draft.seen, frame);
    object.rest.subtract(passed);
    object.rest.subtract(clock);  // the stretch says it from now on
    state_.count(key->first, key->second.object, object, change);
    for (const Dot& dot : change.learned) draft.learned.emplace_back(dot, name);
    const auto minted = state_.reconcile_retries(arc, key->first, object, draft.seen, change);
    if (!minted) return minted.error();
    if (*minted) draft.learned.emplace_back(**minted, name);
    draft.changed.emplace_back(key, std::move(object));
  }
  return draft;
}

Task<Status> StreamMerger::commit_part(StreamPart part, Holds& holds) {
  ArcState& arc = state_.arcs[part.arc];
  if (arc.dropping) co_return being_dropped(part.arc);
  if (parts_.fence != nullptr && !parts_.fence->writable(part.arc))
    co_return Error{ErrorCode::stale_epoch, "this node is not a replica of " + named(part.arc)};
  if (const Status in = gate_.admit_stream(part.arc, part.epoch); !in) co_return in;
  if (part.passed && part.passed->start != arc.passed.next())
    co_return Error{ErrorCode::busy, "the stream of " + named(part.arc) + " was restarted"};
  if (part.passed && !arc.passed.room())
    co_return Error{ErrorCode::busy, "the stream of " + named(part.arc) +
                                         " was interrupted too often: restart its source nodes"};
  const bool had_row = !arc.passed.empty();
  Result<PartDraft> merged = merge_frames(arc, part, holds);
  if (!merged) co_return merged.error();
  PartDraft& draft = *merged;
  if (part.passed) {
    draft.passed.add(std::move(*part.passed));
    // Only now is every effect of the clock here, whatever its key.
    if (draft.passed.complete()) draft.seen.add(draft.passed.adopt());
  }
  draft.passed.forget(draft.seen);
  for (auto& [key, object] : draft.changed) ouro::kv::settle(object, draft.seen);
  std::erase_if(draft.changed,
                [](const auto& entry) { return same(entry.first->second.object, entry.second); });

  engine::Batch batch;
  for (const auto& [key, object] : draft.changed) committer_.put_key(batch, part.arc, key, object);
  for (const auto& [dot, name] : draft.learned)
    batch.put(changes_table, change_key(part.arc, dot), name);
  for (const std::string_view name : draft.unverified)
    batch.put(clocks_table, unverified_key(name), std::string());
  // With a stream record there is always a clock: it says who has taken a part of both.
  if (draft.seen != arc.seen || (draft.passed != arc.passed && !arc.clock_row))
    batch.put(clocks_table, clock_key(part.arc), encode_clock(draft.seen, arc.parted));
  if (draft.passed != arc.passed) put_passed(batch, part.arc, draft.passed);
  if (batch.empty()) co_return Status();
  if (!draft.passed.empty()) state_.expect_stream_row(arc);
  UniqueFunction<void()> install([&arc, &draft] { install_part(arc, draft); });
  const Status durable = co_await committer_.queue(part.arc, std::move(batch), std::move(install));
  if (!durable) co_return durable;
  if (!draft.unverified.empty()) parts_.reader.rebuilding().note_unverified();
  if (had_row) state_.release_stream_row(arc);
  for (const auto& [key, object] : draft.changed)
    state_.repaired.note(key->first, parts_.clock.wall());
  co_return durable;
}

void StreamMerger::install_part(ArcState& arc, PartDraft& draft) {
  arc.grown = arc.grown || draft.seen != arc.seen;
  arc.clock_row = arc.clock_row || draft.seen != arc.seen || draft.passed != arc.passed;
  arc.seen = std::move(draft.seen);
  arc.passed = std::move(draft.passed);
  for (auto& [key, object] : draft.changed) {
    KeyState& state = key->second;
    state.object = std::move(object);
    state.unsettled = !state.object.rest.empty();
    if (state.unsettled) arc.unsettled = arc.new_rest = true;
    if (arc.watch != nullptr) arc.watch->note(key->first);
  }
}

const Passed& StreamMerger::passed(ArcId arc) { return state_.arcs[arc].passed; }

Task<void> StreamMerger::settle_streams(ArcId id) {
  Passed passed = state_.arcs[id].passed;
  if (!state_.arcs[id].dropping && passed.forget(state_.arcs[id].seen)) {
    const Status replaced = co_await replace_passed(id, std::move(passed));
    if (!replaced) state_.arcs[id].grown = true;  // the next settle() tries again
  }
  if (state_.arcs[id].pending == 0 && state_.arcs[id].synced)
    state_.release_stream_row(state_.arcs[id]);
}

Task<Status> StreamMerger::replace_passed(ArcId id, Passed passed) {
  ArcState& arc = state_.arcs[id];
  if (arc.passed == passed) co_return Status();
  engine::Batch batch;
  put_passed(batch, id, passed);
  UniqueFunction<void()> install([&arc, &passed] { arc.passed = std::move(passed); });
  const Status durable = co_await committer_.queue(id, std::move(batch), std::move(install));
  if (durable) state_.release_stream_row(arc);
  co_return durable;
}

// An empty clock stays, as a sign that there may be objects.
Task<Status> StreamMerger::forget_clock(ArcId id) {
  if (const Status in = gate_.arrive(id); !in) co_return in;
  ArcState& arc = state_.arcs[id];
  if (arc.dropping) co_return being_dropped(id);
  engine::Batch batch;
  batch.put(clocks_table, clock_key(id), encode_clock(DotSet(), arc.parted));
  batch.remove(clocks_table, stream_key(id));
  UniqueFunction<void()> install([&arc] { forget(arc, true); });
  const Status durable = co_await committer_.queue(id, std::move(batch), std::move(install));
  if (durable) state_.release_stream_row(arc);
  co_return durable;
}

/// All but the counter: what this run minted it must not mint again.
void StreamMerger::forget(ArcState& arc, bool clock_row) {
  arc.seen = arc.durable = DotSet();
  ++arc.lives;
  arc.passed = Passed();
  arc.clock_row = clock_row;
}

Task<Status> StreamMerger::begin_drop(ArcId id) {
  if (const Status in = gate_.arrive(id); !in) co_return in;
  if (!state_.log_is_whole(id))
    co_return Error{ErrorCode::busy,
                    named(id) + " is receiving its part of a split dot log: try again"};
  ArcState& arc = state_.arcs[id];
  if (!arc.dropping && parts_.fence != nullptr && parts_.fence->writable(id))
    co_return Error{ErrorCode::invalid_argument,
                    named(id) + " cannot be removed: this node may still receive writes for it"};
  arc.dropping = true;
  committer_.journal().forget(id);
  // The clock goes before the first object: what a crash leaves has no clock that claims more.
  engine::Batch batch;
  batch.remove(clocks_table, clock_key(id));
  batch.remove(clocks_table, stream_key(id));
  batch.put(clocks_table, drop_key(id), std::string());
  UniqueFunction<void()> install([&arc] { forget(arc, false); });
  const Status durable = co_await committer_.queue(id, std::move(batch), std::move(install));
  if (durable) state_.release_stream_row(arc);
  co_return durable;
}

Task<Status> StreamMerger::remove_rows(ArcId id, engine::TableId table,
                                       std::vector<std::string> keys) {
  if (const Status in = gate_.enter(id); !in) co_return in;
  check(state_.dropping(id));
  engine::Batch batch;
  for (const std::string& key : keys) batch.remove(table, key);
  if (batch.empty()) co_return Status();
  co_return co_await committer_.queue(id, std::move(batch), UniqueFunction<void()>());
}

Task<Status> StreamMerger::finish_drop(ArcId id) {
  if (const Status in = gate_.enter(id); !in) co_return in;
  ArcState& arc = state_.arcs[id];
  check(arc.dropping);
  engine::Batch batch;
  batch.remove(clocks_table, drop_key(id));
  const Status durable = co_await committer_.queue(id, std::move(batch), UniqueFunction<void()>());
  if (!durable) co_return durable;
  if (const Status in = gate_.enter(id); !in) co_return in;
  ++arc.drops;
  arc.dropping = arc.unsettled = arc.grown = false;
  for (auto& [name, state] : state_.keys) {
    if (state.arc != id) continue;
    state.object = Object();
    state.loaded = state.unsettled = false;
  }
  co_return Status();
}

}  // namespace ouro::kv
