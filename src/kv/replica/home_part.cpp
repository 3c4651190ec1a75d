// How a bucket that gets other owners than its family takes its part of the arcs' clocks with it.
//
// Both go on from the clock that they shared, and mint and see dots apart from then on: as the two
// halves of an arc do (home_halve.cpp), and for the same reasons. So the part is taken before
// anything of the new epoch is merged into either. The clock of those who stay keeps its name, and
// says on disk who has parted; dots of keys that left it belong to no key there.
#include "kv/flow/on_lane.hpp"
#include "kv/model/placed.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

/// The arcs of the families that have parted from `from` since, in whose name they are counted now.
std::vector<ArcId> parts_of(ArcId from, unsigned since, const cluster::View& view) {
  std::vector<ArcId> parts;
  for (const unsigned family : view.families()) {
    const ArcId part{from.arc, family, from.arc_count()};
    if (cluster::birth_of(family) > since && part.parent() == from) parts.push_back(part);
  }
  return parts;
}

}  // namespace

/// For operations on an arc as such; those on its keys are let in by admit().
Status HomeStore::arrive(ArcId arc) {
  if (const Status in = enter(arc); !in) return in;
  return part(arc);
}

Status HomeStore::part(ArcId arc) {
  if (parts_.metadata == nullptr) return {};
  const std::shared_ptr<const cluster::View> view = parts_.metadata->view();
  if (view == nullptr || view->youngest() == 0) return {};
  const ArcId shared = arc.parent();
  ArcState& state = arcs_[shared];
  if (state.parted >= view->youngest()) return {};
  // Also where nothing is stored here: a node that stands in for others mints dots, too, and those
  // who part know them.
  for (const ArcId part : parts_of(shared, state.parted, *view))
    arcs_[part].counter = std::max(arcs_[part].counter, state.counter);
  if (state.dropping) {
    if (const Status dropped = drop_parts(shared, state, *view); !dropped) return dropped;
  } else if (state.clock_row) {
    if (const Status given = give_parts(shared, state, *view); !given) return given;
  }
  state.parted = view->youngest();
  // Nobody waits here for the marks of unsettled keys: there may be any number of them.
  if (!state.unsettled || state.dropping) state.marks_parted = state.parted;
  ++partings_;
  for (auto& [name, key] : keys_)
    if (key.arc == shared) key.arc = parted(*view, shared, name).value_or(shared);
  return {};
}

// Nothing is awaited here: the clocks in memory and the batch in the queue say the same.
Status HomeStore::give_parts(ArcId id, ArcState& arc, const cluster::View& view) {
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
  if (!parts.empty())
    if (const Status logged = copy_log(batch, id, parts, view); !logged) return logged;
  if (const Status queued = queue_now(std::move(batch)); !queued) return queued;
  arc.grown = true;  // its marks may all have left it

  for (const ArcId part : parts) {
    ArcState& own = arcs_[part];
    own.seen = arc.seen;
    own.durable = arc.durable;
    own.lives = arc.lives;
    own.recent = arc.recent;
    own.unsettled = arc.unsettled;
    own.grown = true;
    own.passed = passed;
    own.synced = false;
    own.last = ++commits_;
    own.clock_row = true;
    // It may have changed keys of the bucket without naming their dots: see decide().
    if (arc.parts > 0 && !std::exchange(own.heir, true)) ++own.parts;
    if (!passed.empty()) expect_stream_row(own);
  }
  return {};
}

/// What the dot log still names some owner may lack, and now lacks it in each part: of other
/// buckets' keys the dots alone. Where an owner was away for long there may be more; then it
/// streams the arc's part of the bucket once.
Status HomeStore::copy_log(engine::Batch& batch, ArcId from, const std::vector<ArcId>& parts,
                           const cluster::View& view) const {
  constexpr std::size_t rows_max = 1024;
  const auto copy = [&](const Dot& dot, std::string_view data_key) {
    const std::optional<ArcId> now = parted(view, from, data_key);
    for (const ArcId part : parts)
      batch.put(changes_table, change_key(part, dot), now == part ? data_key : std::string_view());
  };
  const std::string prefix = change_prefix(from);
  const auto rows = parts_.db.scan(changes_table, {prefix, prefix_end(prefix)});
  std::size_t count = 0;
  for (rows->seek_to_first(); rows->valid() && count < rows_max; rows->next(), ++count) {
    const Result<ChangeKey> change = parse_change_key(rows->key());
    if (!change) return change.error();
    copy(change->dot, rows->value());
  }
  for (const auto& [name, state] : keys_)  // on their way there
    if (state.arc == from)
      for (const Dot& dot : state.on_its_way) copy(dot, name);
  return rows->status();
}

/// What is being removed here is removed with all who part: nobody else knows of their share.
Status HomeStore::drop_parts(ArcId id, ArcState& arc, const cluster::View& view) {
  std::vector<ArcId> parts = parts_of(id, arc.parted, view);
  std::erase_if(parts, [this](ArcId part) { return arcs_[part].clock_row; });
  engine::Batch batch;
  for (const ArcId part : parts) batch.put(clocks_table, drop_key(part), std::string());
  if (batch.empty()) return {};
  if (const Status queued = queue_now(std::move(batch)); !queued) return queued;
  for (const ArcId part : parts) arcs_[part].dropping = true;
  return {};
}

/// A later batch tells the error too, so nobody waits for this one.
Status HomeStore::queue_now(engine::Batch batch) {
  const auto nobody_waits = [](Result<engine::Sequence>) {};
  return parts_.db.commit(std::move(batch), engine::Durability::disk, nobody_waits);
}

/// Where the key is counted, if its bucket has taken its part of the arc's clock with it.
std::optional<ArcId> HomeStore::parted_from(ArcId arc, std::string_view data_key) const {
  if (partings_ == 0) return std::nullopt;
  const auto at = arcs_.find(arc);
  if (at == arcs_.end() || at->second.parted == 0) return std::nullopt;
  return parted(*parts_.metadata->view(), arc, data_key);
}

bool HomeStore::owes_marks(ArcId id) const {
  const auto arc = arcs_.find(id);
  return arc != arcs_.end() && arc->second.marks_parted < arc->second.parted;
}

/// The marks of unsettled keys follow their bucket some at a time, for the disk has them and a key
/// may have one for each write that this node missed.
Task<void> HomeStore::give_all_marks(Lane& lane) {
  std::vector<ArcId> owing;
  for (const auto& [id, arc] : arcs_)
    if (owes_marks(id) && !arc.halved) owing.push_back(id);
  for (const ArcId id : owing) {
    if (!cut_is_done(id)) continue;  // more marks are to come
    // Seen to again by the next settle(), if the arc changed meanwhile or the disk failed.
    static_cast<void>(co_await give_marks_of(id, lane));
  }
}

Task<Status> HomeStore::give_marks_of(ArcId id, Lane& lane) {
  // Marks that were queued before the bucket parted are on the disk with this.
  const Result<DotSet> durable = co_await durable_clock(id);
  if (!durable) co_return durable.error();
  const unsigned parted = arcs_[id].parted;
  std::string last;
  while (true) {
    auto work = [&db = parts_.db, id, last] { return unsettled_keys(db, id, last); };
    auto looking = on_lane<DataKeys>(lane, std::move(work));
    const Result<DataKeys> keys = co_await std::move(looking);
    if (!keys) co_return keys.error();
    if (keys->empty()) break;
    last = keys->back();
    const Status given = co_await give_marks(id, *keys);
    if (!given) co_return given;
  }
  ArcState& arc = arcs_[id];
  arc.marks_parted = std::max(arc.marks_parted, parted);
  co_return Status();
}

/// Of some keys with marks those that are counted elsewhere by now. Each may have been settled or
/// got another rest since it was looked for: then there is a mark too many, which settle() removes.
Task<Status> HomeStore::give_marks(ArcId from, const DataKeys& keys) {
  if (const Status in = arrive(from); !in) co_return in;
  if (dropping(from)) co_return being_dropped(from);
  engine::Batch batch;
  for (const std::string& key : keys) {
    const std::optional<ArcId> to = parted_from(from, key);
    if (!to) continue;
    batch.remove(clocks_table, rest_key(from, key));
    batch.put(clocks_table, rest_key(*to, key), std::string());
    arcs_[*to].unsettled = arcs_[*to].grown = true;
  }
  if (batch.empty()) co_return Status();
  co_return co_await queue(from, std::move(batch), nothing_to_install);
}

/// Once all that was queued when they parted is durable, it is in no way of their writes.
Task<void> HomeStore::settle_heirs() {
  std::vector<ArcId> heirs;
  for (const auto& [id, arc] : arcs_)
    if (arc.heir && !arc.halved) heirs.push_back(id);
  for (const ArcId id : heirs) {
    const std::uint64_t life = arcs_[id].lives;
    const Result<DotSet> durable = co_await durable_clock(id);
    if (!durable) continue;  // seen to again by the next settle()
    ArcState& arc = arcs_[id];
    if (arc.lives == life) arc.durable.add(*durable);
    if (std::exchange(arc.heir, false)) --arc.parts;
  }
}

}  // namespace ouro::kv
