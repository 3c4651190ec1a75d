// How a home loop goes over to a ring with twice as many arcs (kv/storage/halving.hpp).
//
// Without a pause: an arc is cut in one queued batch, and the log's order makes durable before it
// all that was queued for the whole arc. Operations that were under way meet a changed arc and are
// begun anew by their coordinator.
#include "kv/storage/halving.hpp"

#include "base/check.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

Error unknown_arc() {
  return {ErrorCode::stale_epoch, "the cluster has another number of arcs now: ask again"};
}

}  // namespace

bool HomeStore::at_home(ArcId arc) const { return parts_.map.loop_of(arc) == parts_.loop; }

Status HomeStore::follow(unsigned bits) {
  if (bits > bits_) {
    bits_ = bits;
    uncut_ = true;
    // Before the first arc is cut: readers look for it under its old name no longer.
    parts_.reader.ring_has(bits);
  }
  while (true) {
    const auto coarse = std::ranges::find_if(arcs_, [this](const auto& entry) {
      return entry.first.bits < bits_ && !entry.second.halved;
    });
    if (coarse == arcs_.end()) break;
    if (const Status cut = halve(coarse->first, coarse->second); !cut) return cut;
  }
  uncut_ = false;
  std::vector<ArcId> ids;
  for (const auto& [id, arc] : arcs_)
    if (!arc.halved) ids.push_back(id);
  for (const ArcId id : ids)
    if (const Status parted = part(id); !parted) return parted;
  return {};
}

/// Is there such an arc now? One that others knew of first is made.
Status HomeStore::enter(ArcId arc) {
  if (arc.bits > bits_ || uncut_)
    if (const Status followed = follow(arc.bits); !followed) return followed;
  if (arc.bits < bits_ || !at_home(arc)) return unknown_arc();
  return {};
}

// Nothing is awaited here: the clock in memory and the batch in the queue say the same.
Status HomeStore::halve(ArcId id, ArcState& whole) {
  // They would lose their clocks and counters.
  check(!arcs_.contains(id.half(0)) && !arcs_.contains(id.half(1)));
  ArcRows rows;
  if (whole.clock_row) rows.clock = whole.seen;
  rows.parted = whole.parted;
  rows.passed = whole.passed;
  rows.dropping = whole.dropping;
  engine::Batch batch;
  cut_in_two(batch, id, rows);
  const bool had_rows = !batch.empty();
  if (had_rows) {
    const auto nobody_waits = [](Result<engine::Sequence>) {};  // a later batch tells the error too
    const Status queued =
        parts_.db.commit(std::move(batch), engine::Durability::disk, nobody_waits);
    if (!queued) return queued;
    halved_.push_back(id);
  }
  whole.passed.restart();
  for (const ring::Arc which : {0, 1}) {
    ArcState& half = arcs_[id.half(which)];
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
    half.last = ++commits_;
    half.clock_row = whole.clock_row;
    half.dropping = whole.dropping;
    half.drops = whole.drops;
    half.parted = whole.parted;
    half.marks_parted = whole.marks_parted;
    if (whole.stream_row) expect_stream_row(half);
  }
  // The whole stays as a husk, for what is under way and still refers to it.
  whole.passed = Passed();
  whole.clock_row = whole.synced = false;
  release_stream_row(whole);
  whole.halved = whole.dropping = true;
  for (auto& [name, state] : keys_) {
    const Result<DataKey> key = parse_data_key(name);
    if (state.arc == id && key) state.arc = half_of(id, key->token);
  }
  return {};
}

bool HomeStore::log_is_whole(ArcId arc) const {
  return cut_is_done(arc) && !owes_marks(arc) && !owes_marks(arc.parent());
}

bool HomeStore::cut_is_done(ArcId arc) const {
  return std::ranges::none_of(halved_, [arc](ArcId cut) {
    return cut.n == arc.n && cut.bits < arc.bits && arc.arc >> (arc.bits - cut.bits) == cut.arc;
  });
}

// The coarsest first: what it gives away may have to go on.
std::optional<ArcId> HomeStore::halved() const {
  const auto first = std::ranges::min_element(halved_, {}, &ArcId::bits);
  return first == halved_.end() ? std::nullopt : std::optional<ArcId>(*first);
}

Task<Status> HomeStore::finish_halving(Lane& lane) {
  while (const std::optional<ArcId> whole = halved()) {
    std::vector<ArcId> cut;
    for (const ArcId id : halved_)
      if (!arcs_[id].synced) cut.push_back(id);
    if (!cut.empty()) {
      // The log keeps the order: with this is durable what was queued for any of them before.
      engine::Batch barrier;
      barrier.put(clocks_table, halved_key(*whole), std::string_view());
      UniqueFunction<void()> nothing(nothing_to_install);
      const Status reached = co_await queue(*whole, std::move(barrier), std::move(nothing));
      if (!reached) co_return reached;
    }
    for (const ArcId id : cut) {
      ArcState& husk = arcs_[id];
      husk.synced = true;
      for (const ring::Arc which : {0, 1}) {
        ArcState& half = arcs_[id.half(which)];
        if (half.lives == husk.lives) half.durable.add(husk.seen);
        --half.parts;
      }
      husk.seen = husk.durable = DotSet();
    }
    const Status moved = co_await move_log(parts_.db, lane, *whole);
    if (!moved) co_return moved;
    std::erase(halved_, *whole);
    for (auto& [id, arc] : arcs_)
      if (id.bits > whole->bits && id.n == whole->n) arc.unsettled = arc.grown = true;
  }
  co_return Status();
}

}  // namespace ouro::kv
