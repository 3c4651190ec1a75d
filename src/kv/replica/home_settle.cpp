// How keys forget what only waited for dots that have been seen since: see unsettled keys in
// docs/internals/replication.md.
//
// Whoever was away has many of them, for what was kept for it comes in the order of tokens and not
// of writes. So an arc's keys are settled together: alone each would wait for the disk.
#include "kv/flow/on_lane.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"

#include <deque>
#include <utility>

namespace ouro::kv {
namespace {

/// About so much is rewritten at once: clients' writes queue behind it.
constexpr std::size_t batch_bytes = 1 << 20;

/// What it takes to settle a key. These are the keys with large rests. And each rest is compared
/// with the whole clock, which takes about as long for an interval as it does to write a byte.
std::size_t effort(const Object& object, const DotSet& seen) {
  return bytes_of(object) + sizeof(Interval) * object.rest.interval_count() + seen.interval_count();
}

}  // namespace

Result<DataKeys> unsettled_keys(engine::Db& db, ArcId arc, const std::string& last) {
  constexpr std::size_t keys_at_once = 256;
  DataKeys keys;
  const std::string prefix = rest_prefix(arc);
  const std::string start = last.empty() ? prefix : rest_key(arc, last) + '\0';
  const auto rows = db.scan(clocks_table, {start, prefix_end(prefix)});
  for (rows->seek_to_first(); rows->valid() && keys.size() < keys_at_once; rows->next()) {
    const Result<std::string_view> key = parse_rest_key(rows->key());
    if (!key) return key.error();
    keys.emplace_back(*key);
  }
  if (const Status status = rows->status(); !status) return status.error();
  return keys;
}

Task<void> HomeStore::settle(Lane& lane) {
  constexpr std::size_t arcs_at_once = 16;
  co_await settle_heirs();
  co_await give_all_marks(lane);
  std::vector<ArcId> due;
  for (auto& [id, arc] : arcs_) {
    const bool something = arc.unsettled || arc.stream_row || !arc.passed.empty();
    if (!arc.grown || !something || arc.halved || due.size() == arcs_at_once) continue;
    if (!log_is_whole(id)) continue;  // nor are the marks of its keys
    arc.grown = false;
    due.push_back(id);
  }
  for (const ArcId id : due) {
    co_await settle_streams(id);
    ArcState& arc = arcs_[id];
    const bool quiet = arc.pending == 0;
    arc.new_rest = false;
    auto work = [&db = parts_.db, id] { return unsettled_keys(db, id); };
    auto looking = on_lane<DataKeys>(lane, work);
    const Result<DataKeys> keys = co_await std::move(looking);
    if (!keys) {
      arc.grown = true;  // try again once the disk can be read
      continue;
    }
    // What was queued then or since may be another one; its own growth does not tell of the last
    // one's end.
    const bool nothing_new = quiet && !arc.new_rest;
    if (keys->empty() && nothing_new) arc.unsettled = false;
    if (keys->empty() && !nothing_new) arc.grown = true;
    if (keys->empty()) continue;
    static_cast<void>(co_await give_marks(id, *keys));
    co_await settle_keys(id, *keys);
    auto looking_again = on_lane<DataKeys>(lane, work);
    const Result<DataKeys> left = co_await std::move(looking_again);
    if (left && *left != *keys) arc.grown = true;  // some are gone, and more may follow
  }
}

/// Those whose marks lie with the arc and that are counted there.
Task<void> HomeStore::settle_keys(ArcId arc, const DataKeys& keys) {
  if (under_way_ + keys.size() > under_way_max) {
    arcs_[arc].grown = true;  // the next look may find room
    co_return;
  }
  const UnderWay counted(*this, keys.size());
  for (auto next = keys.begin(); next != keys.end();) {
    std::deque<Hold> holds;
    for (std::size_t bytes = 0; next != keys.end() && bytes < batch_bytes; ++next) {
      holds.emplace_back(*this, *next);
      const Keys::iterator key = holds.back().key();
      const Status loaded = co_await load_key(arc, key);
      if (loaded) bytes += effort(key->second.object, arcs_[arc].seen);
      if (!loaded && loaded.error().code == ErrorCode::corruption) arcs_[arc].grown = true;
    }
    Changes changes = settle_held(arc, holds);
    if (changes.empty()) continue;
    const Status settled = co_await commit(std::move(changes));
    // Without another write to the arc, nothing else would retry after a full disk.
    if (!settled) arcs_[arc].grown = true;
  }
}

/// Until the changes are committed nothing may be awaited.
HomeStore::Changes HomeStore::settle_held(ArcId arc, const std::deque<Hold>& holds) {
  const bool here = arrive(arc) && !dropping(arc);
  Changes changes(*this);
  for (const Hold& hold : holds) {
    KeyState& key = hold.key()->second;
    // While the others were loaded it may have gone, or be counted elsewhere.
    if (!here || !key.loaded || key.arc != arc) continue;
    Object object = key.object;
    const bool changed = ouro::kv::settle(object, changes.seen(arc));
    if (!changed && key.unsettled) continue;
    key.unsettled = true;  // the index named it, whatever the object says
    changes.add(arc, hold.key(), std::move(object));
  }
  return changes;
}

}  // namespace ouro::kv
