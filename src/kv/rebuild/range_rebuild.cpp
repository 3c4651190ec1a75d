#include "kv/rebuild/range_rebuild.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/summary_rows.hpp"
#include "kv/storage/tables.hpp"
#include "kv/transfer/regional_mark.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

constexpr TokenRange whole_ring{0, std::numeric_limits<ring::Token>::max()};
/// Half of the sessions of a source (TransferSourceLimits).
constexpr std::size_t rebuilt_at_once = 8;
constexpr std::size_t completed_at_once = 16;
/// Then the caller looks for new corruption.
constexpr Duration completion_time = std::chrono::seconds(5);
/// Then the caller reports the progress of a rebuild.
constexpr Duration rebuild_slice = std::chrono::minutes(10);

/// Any row of the table `clocks` may describe any arc; a data key begins with its token.
TokenRange affected_tokens(const engine::Damage& damage, const cluster::View& view) {
  if (damage.table != data_table) return whole_ring;
  Reader start(damage.lost->start);
  Reader end(damage.lost->end);
  const ring::Token first = start.big64();
  const ring::Token last = end.big64();
  if (!start.ok() || !end.ok()) return whole_ring;
  const std::uint32_t count = view.ring().arc_count();
  return {tokens_of({view.arc_of(first), 0, count}).first,
          tokens_of({view.arc_of(last), 0, count}).last};
}

/// Removes the rows below `prefix` for which `is_stale` holds.
template <class Parse, class IsStale>
Status remove_arc_rows(engine::Db& db, const std::string& prefix, Parse parse, IsStale is_stale,
                       engine::Batch& batch) {
  const auto rows = db.scan(clocks_table, {prefix, prefix_end(prefix)});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<ArcId> arc = parse(rows->key());
    if (!arc || is_stale(*arc)) batch.remove(clocks_table, rows->key());
  }
  return rows->status();
}

/// Rows of arcs that were dropped or halved long ago reappear if their tombstones were lost.
Result<engine::Batch> without_stale_arcs(engine::Db& db, const std::set<ArcId>& stored) {
  engine::Batch batch;
  const auto is_gone = [&stored](ArcId arc) { return !stored.contains(arc); };
  // An arc that is really being dropped has no clock.
  const auto is_not_dropping = [&](ArcId arc) {
    const auto clock = db.get(clocks_table, clock_key(arc));
    return is_gone(arc) || (clock && clock->has_value());
  };
  Status done = remove_arc_rows(db, clock_prefix(), parse_clock_key, is_gone, batch);
  if (done) done = remove_arc_rows(db, stream_prefix(), parse_stream_key, is_gone, batch);
  if (done) done = remove_arc_rows(db, drop_prefix(), parse_drop_key, is_not_dropping, batch);
  if (!done) return done.error();
  return batch;
}

/// The dots of the values in one piece of an arc. Moves `rest` past it.
Result<DotSet> read_live_dots(const ArcSnapshot& at, engine::Range& rest) {
  DotSet dots;
  const auto visited = visit_records(at, rest, {}, [&](std::string_view, std::string_view record) {
    if (const auto object = decode_any_record(SharedBytes(nullptr, record)))
      for (const Sibling& value : object->live) dots.add(value.dot);
    return true;
  });
  if (!visited) return visited.error();
  rest.start = visited->end;
  return dots;
}

/// Gives an arc without a source the dots of its own values. A new owner would cover an empty clock
/// without fetching them. Once the dots are too many for differences, it streams all values anyway.
Task<Status> restore_clock(const RangeRebuild::Parts& parts, ArcId arc) {
  Homes& homes = parts.node.homes.homes();
  const ArcSnapshot at{&parts.node.db, nullptr, parts.node.metadata.view(), arc};
  const auto rest = std::make_shared<engine::Range>(arc_range(arc));
  DotSet dots;
  while (rest->start != rest->end && dots.dot_count() <= ScanLimits().difference_dots) {
    if (parts.node.closing) co_return Error{ErrorCode::closed, "this node is shutting down"};
    auto work = [at, rest] { return read_live_dots(at, *rest); };
    auto reading = on_lane<DotSet>(parts.lane, std::move(work));
    const Result<DotSet> piece = co_await std::move(reading);
    if (!piece && piece.error().code == ErrorCode::corruption) {
      // It must not stop a rebuild. No node has boot 0, so no dot log has this dot, and a new owner
      // must stream the arc, with the values that were not read here.
      dots.add(Dot{{parts.node.self, 0}, 1});
      break;
    }
    if (!piece) co_return piece.error();
    dots.add(*piece);
  }
  if (dots.empty()) co_return Status();
  const Result<DotSet> seen = co_await homes.visible_clock(arc);
  if (!seen) co_return seen.error();
  const std::uint64_t known = seen->intersection(dots).hash();
  auto adding = homes.home(arc).store->upkeep().close_boots(arc, std::move(dots), known);
  co_return co_await homes.at_home(arc, std::move(adding));
}

/// Adds a malformed part to each summary, so that read_summary() ignores all parts. A trim that is
/// running cannot remove it, as long as `name` is new.
Task<Status> invalidate_summaries(RepairedNode& node, std::string name) {
  const std::vector<ArcId> arcs = co_await node.homes.homes().arcs();
  engine::Batch batch;
  for (const ArcId arc : arcs)
    if (node.metadata.view()->watches(arc.n)) add_summary(batch, arc, name);
  if (batch.empty()) co_return Status();
  co_return co_await committed(node.db, std::move(batch), engine::Durability::disk);
}

/// With a summary, a watch would take the rows that `change` loses for writes to other buckets.
/// The second pass covers what was summarized meanwhile.
Task<Status> with_summaries_lost(RepairedNode& node, std::uint64_t file, Task<Status> change) {
  const std::string before = "before " + std::to_string(file);
  const std::string after = "after " + std::to_string(file);
  Status done = co_await invalidate_summaries(node, before);
  if (done) done = co_await std::move(change);
  if (done) done = co_await invalidate_summaries(node, after);
  co_return done;
}

}  // namespace

Task<Status> RangeRebuild::load(std::function<void()> waiting) {
  Result<RebuildMarker> marker = read_rebuild_marker(parts_.node.files, parts_.node.directory);
  if (!marker) co_return marker.error();
  const Result<bool> repaired = co_await begin_refill(parts_.node, std::move(waiting));
  if (!repaired) co_return repaired.error();
  marker_ = std::move(*marker);
  refilling_ = *repaired;
  if (refilling_) marker_.ranges.add(whole_ring);
  clockless_ = marker_.ranges;
  parts_.gate.set(marker_.ranges, marker_.clocks_suspect);
  saved_regional_ = is_regional(parts_.node);
  TokenRanges regional;
  if (saved_regional_) regional.add(whole_ring);
  parts_.gate.set_regional(std::move(regional));
  // Without other replicas there is nothing to fetch, and no node to serve the arcs meanwhile.
  if (refilling_ && !marker_.clocks_suspect &&
      !shares_an_arc(*parts_.node.metadata.view(), parts_.node.self)) {
    marker_.ranges = TokenRanges();
    parts_.gate.set(marker_.ranges, false);
  }
  co_return Status();
}

Task<Status> RangeRebuild::quarantine(engine::Damage damage, std::set<ArcId> intact) {
  if (damage.lost && (damage.table == data_table || damage.table == clocks_table))
    return quarantine_replicated(std::move(damage), std::move(intact));
  if (damage.lost && damage.table == names_table)
    return with_indexes_lost({whole_ring, true}, discard(std::move(damage)));
  if (damage.lost && damage.table == changes_table)
    return with_summaries_lost(parts_.node, damage.file, discard(damage));
  // A gap in the dot log makes peers stream the arc, and anti-entropy delivers what a lost hint
  // held.
  return discard(std::move(damage));
}

Task<Status> RangeRebuild::quarantine_replicated(engine::Damage damage, std::set<ArcId> intact) {
  const TokenRange range = affected_tokens(damage, *parts_.node.metadata.view());
  std::vector<ArcId> arcs = co_await stored_arcs(range);
  for (const ArcId arc : arcs)
    if (const Status available = check_sources(arc); !available && !intact.contains(arc))
      co_return available;
  RebuildMarker marker = marker_;
  marker.ranges.add(range);
  marker.clocks_suspect = marker.clocks_suspect || damage.table == clocks_table;
  Status done = co_await save(marker);
  if (!done) co_return done;
  marker_ = std::move(marker);
  if (marker_.clocks_suspect) intact.clear();
  parts_.gate.exempt(intact);
  parts_.gate.set(marker_.ranges, true);
  arcs = co_await stored_arcs(range);  // no covered arc can be added now
  std::erase_if(arcs, [&intact](ArcId arc) { return intact.contains(arc); });
  // R17: no request may see an arc between the loss of its clock and its refill.
  for (const ArcId arc : arcs) check(parts_.gate.covers(arc));
  done = co_await give_up_clocks(parts_.node, std::move(arcs));
  // Records may disappear, or older versions reappear. A lost block of `clocks` may hold the
  // builder's own records, so reset_clocks_table() invalidates the indexes afterwards.
  const IndexBuilder::Loss loss{range, false};
  if (done && damage.table == data_table)
    done = co_await with_indexes_lost(loss, discard(std::move(damage)));
  else if (done)
    done = co_await discard(std::move(damage));
  parts_.gate.set(marker_.ranges, marker_.clocks_suspect);
  co_return done;
}

// I6: for a change that bypasses the writers.
Task<Status> RangeRebuild::with_indexes_lost(IndexBuilder::Loss loss, Task<Status> change) {
  const Status suspended = co_await parts_.indexes.suspend(loss);
  if (!suspended) co_return suspended;
  const Status changed = co_await std::move(change);
  co_await parts_.indexes.resume();
  co_return changed;
}

Task<Status> RangeRebuild::remove_stale_arcs(std::set<ArcId> stored) {
  auto work = [&db = parts_.node.db, stored] { return without_stale_arcs(db, stored); };
  auto scanning = on_lane<engine::Batch>(parts_.lane, std::move(work));
  Result<engine::Batch> batch = co_await std::move(scanning);
  if (!batch) co_return batch.error();
  co_return co_await committed(parts_.node.db, std::move(*batch), engine::Durability::disk);
}

// A transfer that goes on reading through an older snapshot would pair the old clock with the
// missing rows. Hints are counted through a snapshot that must last for the whole start-up.
Task<Status> RangeRebuild::discard(engine::Damage damage) {
  if (damage.lost) parts_.node.metadata.note_data_loss();
  auto work = [&db = parts_.node.db, damage] {
    return engine::maintenance(db).quarantine(damage, damage.lost && damage.table != hints_table);
  };
  return on_lane<void>(parts_.lane, std::move(work));
}

Task<Status> RangeRebuild::reset_clocks_table() {
  std::vector<ArcId> arcs = co_await parts_.node.homes.homes().arcs();
  std::set<ArcId> stored(arcs.begin(), arcs.end());
  Status done = co_await give_up_clocks(parts_.node, std::move(arcs));
  if (!done) co_return done;
  const IndexBuilder::Loss everything{whole_ring, true};
  done = co_await with_indexes_lost(everything, remove_stale_arcs(std::move(stored)));
  RebuildMarker marker = marker_;
  marker.clocks_suspect = false;
  if (done) done = co_await save(marker);
  if (!done) co_return done;
  marker_ = std::move(marker);
  parts_.gate.set(marker_.ranges, false);
  co_return done;
}

Task<Status> RangeRebuild::advance() {
  const Status rebuilt = co_await rebuild_pending();
  saved_regional_ = saved_regional_ || !parts_.gate.regional().empty();  // the mover marks too
  if (saved_regional_) co_await complete_regional();
  co_return rebuilt;
}

Task<Status> RangeRebuild::rebuild_pending() {
  if (marker_.ranges.empty() && !refilling_) co_return Status();
  if (marker_.clocks_suspect) {
    const Status reset = co_await reset_clocks_table();
    if (!reset) co_return reset;
    clockless_.add(whole_ring);
  }
  if (!clockless_.empty()) {
    const std::set<ArcId> alone = unreplicated_arcs(*parts_.node.metadata.view(), parts_.node.self);
    for (const ArcId arc : alone) {
      if (!clockless_.overlaps(tokens_of(arc))) continue;
      const Status restored = co_await restore_clock(parts_, arc);
      if (!restored) co_return restored;
    }
    clockless_ = TokenRanges();
    parts_.gate.exempt(alone);
  }
  if (parts_.node.metadata.view()->has_regions()) {
    // Saved each time, because the row may have been in the blocks that were discarded.
    const std::vector<TokenRange> ranges = marker_.ranges.ranges();
    for (const TokenRange range : ranges) {
      const Status marked = co_await mark_regional(parts_.node.db, parts_.gate, range);
      if (!marked) co_return marked;
    }
  }
  const std::uint32_t count = parts_.node.metadata.view()->ring().arc_count();
  std::vector<ArcId> queue;
  for (ring::Arc arc = count; arc-- > 0;)
    if (marker_.ranges.overlaps(tokens_of({arc, 0, count}))) queue.emplace_back(arc, 0, count);
  const Instant end = parts_.node.clock.now() + rebuild_slice;
  std::vector<Task<void>> rebuilds;
  while (rebuilds.size() < rebuilt_at_once) rebuilds.push_back(rebuild_queued(queue, end));
  co_await when_all(parts_.node.clock, std::move(rebuilds));
  if (!queue.empty()) co_return Status();
  if (!marker_.ranges.empty())
    co_return Error{ErrorCode::unreachable, "too few other replicas have delivered their copies"};
  // If a marker stays, the next run only compares these arcs once more.
  if (refilling_) {
    const Status ended = co_await end_refill(parts_.node);
    if (!ended) co_return ended;
    refilling_ = false;
  }
  co_return co_await save(marker_);
}

Task<void> RangeRebuild::rebuild_queued(std::vector<ArcId>& queue, Instant end) {
  while (!queue.empty() && !parts_.node.closing) {
    const ArcId arc = queue.back();
    queue.pop_back();
    const bool rebuilt = co_await rebuild(arc.arc, arc.arc_count());
    if (!rebuilt) continue;
    marker_.ranges.remove(tokens_of(arc));
    parts_.gate.set(marker_.ranges, false);
    if (parts_.node.clock.now() >= end) break;
  }
}

Task<void> RangeRebuild::complete_regional() {
  Clock& clock = parts_.node.clock;
  const Instant end = clock.now() + completion_time;
  const std::shared_ptr<const cluster::View> view = parts_.node.metadata.view();
  const std::uint32_t count = view->ring().arc_count();
  for (std::uint32_t left = count; left > 0 && clock.now() < end && !parts_.node.closing;) {
    std::vector<Task<void>> arcs;
    for (; left > 0 && arcs.size() < completed_at_once; --left) {
      const ArcId arc{next_regional_++ % count, 0, count};
      if (parts_.gate.is_regional(arc) && !parts_.gate.covers(arc))
        arcs.push_back(complete(arc.arc, view));
    }
    co_await when_all(clock, std::move(arcs));
  }
  if (!parts_.gate.regional().empty()) co_return;
  const Status saved = co_await forget_regional(parts_.node.db);
  saved_regional_ = !saved;
}

Task<void> RangeRebuild::complete(ring::Arc arc, std::shared_ptr<const cluster::View> view) {
  const std::uint32_t count = view->ring().arc_count();
  const std::vector<unsigned> families = view->families();
  for (const unsigned family : families) {
    if (!view->replicas(arc, family).contains(parts_.node.self)) continue;
    const ArcId id{arc, family, count};
    const bool delivered = co_await complete_across_regions(parts_.node, id, parts_.peers);
    if (!delivered) co_return;
  }
  const std::shared_ptr<const cluster::View> now = parts_.node.metadata.view();
  if (now->ring().arc_count() != count || now->changed_at(arc) != view->changed_at(arc)) co_return;
  TokenRanges regional = parts_.gate.regional();
  regional.remove(tokens_of({arc, 0, count}));
  parts_.gate.set_regional(std::move(regional));
}

Task<bool> RangeRebuild::rebuild(ring::Arc arc, std::uint32_t arc_count) {
  const std::shared_ptr<const cluster::View> view = parts_.node.metadata.view();
  if (view->ring().arc_count() != arc_count) co_return false;
  const std::vector<unsigned> families = view->families();
  for (const unsigned family : families) {
    if (!view->replicas(arc, family).contains(parts_.node.self)) continue;
    const ArcId id{arc, family, arc_count};
    const Status available = check_sources(id);
    if (!available && available.error().code == ErrorCode::unreachable) co_return false;
    const bool delivered = co_await refill_arc(parts_.node, id);
    if (!delivered) co_return false;
  }
  const std::shared_ptr<const cluster::View> now = parts_.node.metadata.view();
  co_return now->ring().arc_count() == arc_count && now->changed_at(arc) == view->changed_at(arc);
}

Task<Status> RangeRebuild::save(RebuildMarker marker) {
  auto work = [&files = parts_.node.files, directory = parts_.node.directory, marker] {
    return write_rebuild_marker(files, directory, marker);
  };
  return on_lane<void>(parts_.lane, std::move(work));
}

Task<std::vector<ArcId>> RangeRebuild::stored_arcs(TokenRange range) {
  std::vector<ArcId> arcs = co_await parts_.node.homes.homes().arcs();
  std::erase_if(arcs, [range](ArcId arc) {
    const TokenRange tokens = tokens_of(arc);
    return tokens.last < range.first || tokens.first > range.last;
  });
  co_return arcs;
}

Status RangeRebuild::check_sources(ArcId arc) const {
  const std::shared_ptr<const cluster::View> view = parts_.node.metadata.view();
  if (arc.arc_count() != view->ring().arc_count())
    return Error{ErrorCode::busy, "the number of arcs is changing"};
  const cluster::Replicas replicas = view->replicas(arc.arc, arc.n);
  if (replicas.reads.empty()) return {};  // all buckets of this family were dropped
  const cluster::ListParts lists = refill_sources(*view, replicas.reads, parts_.node.self);
  const std::string name = "arc " + std::to_string(arc.arc);
  if (lists.empty()) return Error{ErrorCode::not_found, name + " has no other replica"};
  const auto is_source = [&](NodeId node) {
    return node != parts_.node.self && !view->node(node)->lost && parts_.peers.reachable(node);
  };
  std::size_t needed = 0, reachable = 0;
  for (const std::span<const NodeId> list : lists) {
    needed = sources_needed(*view, list, parts_.node.self);
    reachable = static_cast<std::size_t>(std::ranges::count_if(list, is_source));
    if (reachable >= needed) return {};
  }
  return Error{ErrorCode::unreachable, std::to_string(reachable) + " of the " +
                                           std::to_string(needed) + " replicas needed to rebuild " +
                                           name + " are reachable"};
}

}  // namespace ouro::kv
