// The parts of HomeStore that anti-entropy needs.
#include "kv/replica/home_state.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

Result<DotSet> HomeStore::visible_clock(ArcId id) const {
  if (id.bits != bits_ || uncut_)
    return Error{ErrorCode::busy, "the arcs of this node are being cut in two"};
  const auto arc = arcs_.find(id);
  const auto parent = arcs_.find(id.parent());
  if (parent != arcs_.end() && parent->second.clock_row &&
      parent->second.parted < cluster::birth_of(id.n))
    return Error{ErrorCode::busy, "the bucket is taking its part of the arc's clock"};
  if (arc == arcs_.end()) return DotSet();
  if (arc->second.dropping) return being_dropped(id);
  if (arc->second.pending == 0 && arc->second.synced) return arc->second.seen;
  engine::ReadOptions options;
  options.mode = ReadMode::cached;
  const auto row = parts_.db.get(clocks_table, clock_key(id), options);
  if (!row) return row.error();
  return *row ? decode_clock((*row)->view()) : Result<DotSet>(DotSet());
}

HomeStore::Alone::Alone(HomeStore& store, ArcId arc) : store_(store), arc_(arc) {
  const std::vector<ArcId> here = store.arcs();
  // What was let in and is still queued has its clock row already.
  const auto beside = [arc](ArcId other) { return other != arc && overlap(other, arc); };
  if (std::ranges::none_of(here, beside)) store.alone_.insert(arc);
}

bool HomeStore::settled(ArcId id) const {
  const auto arc = arcs_.find(id);
  return arc == arcs_.end() || (!arc->second.unsettled && arc->second.passed.empty());
}

Task<Status> HomeStore::close_boots(ArcId id, DotSet closed, std::uint64_t digest) {
  if (const Status in = arrive(id); !in) co_return in;
  ArcState& arc = arcs_[id];
  if (arc.seen.covers(closed)) co_return Status();
  if (arc.dropping) co_return being_dropped(id);
  // With anything less, what is missing would count as dead.
  if (arc.seen.intersection(closed).hash() != digest)
    co_return Error{ErrorCode::busy, "this copy of the arc is not what all owners agreed on"};
  closed.add(arc.seen);
  engine::Batch batch;
  batch.put(clocks_table, clock_key(id), encode_clock(closed, arc.parted));
  UniqueFunction<void()> install([&arc, &closed] {
    arc.seen = std::move(closed);
    arc.clock_row = arc.grown = arc.unsettled = true;  // rests may be over
  });
  co_return co_await queue(id, std::move(batch), std::move(install));
}

}  // namespace ouro::kv
