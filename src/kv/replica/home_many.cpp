// Writes and frames of many keys that reach the disk as one batch.
#include "kv/flow/committed.hpp"
#include "kv/replica/home_state.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <deque>
#include <set>
#include <string_view>
#include <utility>

namespace ouro::kv {
namespace {

// Clients write more often than this, or there are none to be disturbed.
constexpr Duration sync_patience = std::chrono::milliseconds(32);

}  // namespace

/// The keys of one batch, in memory.
struct HomeStore::Held {
  std::deque<Hold> holds;
  std::vector<Status> loaded;
};

/// When this returns all keys that it calls loaded are so, until the next await, and admit() makes
/// no new arcs for them.
template <class Item>
Task<void> HomeStore::hold_all(const std::vector<Item>& items, Instant deadline, Held& held) {
  std::set<std::string_view> names;
  const bool late = Patience{&parts_.clock, deadline}.over();
  for (const Item& item : items) {
    held.holds.emplace_back(*this, item.data_key);
    Status loaded = Error{ErrorCode::busy, "the key comes twice in one batch: send it alone"};
    if (late) {
      loaded = begun_too_late();
    } else if (names.insert(item.data_key).second) {
      loaded = load_now(item.arc, held.holds.back().key());
      if (!loaded && loaded.error().code == ErrorCode::would_block)
        loaded = co_await load_key(item.arc, held.holds.back().key(), deadline);
    }
    held.loaded.push_back(std::move(loaded));
  }
  // Others were loaded after it: meanwhile its arc may have been removed, or cut in two.
  for (std::size_t i = 0; i < items.size(); ++i)
    if (held.loaded[i] && (uncut_ || !held.holds[i].key()->second.loaded))
      held.loaded[i] = being_dropped(items[i].arc);
}

Task<std::vector<Status>> HomeStore::coordinate_all(std::vector<LocalWrite> writes,
                                                    Announce announce) {
  std::vector<Result<Coordinated>> results(writes.size(), Coordinated());
  std::vector<Status> statuses(writes.size());
  if (under_way_ + writes.size() > under_way_max) {
    std::ranges::fill(statuses, Status(too_busy()));
    std::ranges::fill(results, Result<Coordinated>(statuses.front().error()));
    announce(std::move(results));
    co_return statuses;
  }
  const UnderWay counted(*this, writes.size());
  Held held;
  co_await hold_all(writes, writes.front().deadline, held);

  // From here to the commit nothing is awaited: see write_key().
  Changes changes(*this);
  auto durability = engine::Durability::memory;
  bool may_announce = true;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    results[i] = held.loaded[i] ? write_key(writes[i], held.holds[i].key(), changes)
                                : Result<Coordinated>(not_begun(held.loaded[i].error()));
    if (!results[i]) statuses[i] = results[i].error();
    if (!results[i]) continue;
    durability = std::max(durability, writes[i].terms.durability);
    may_announce = may_announce && arcs_[writes[i].arc].parts == 0;
  }
  Status committed;
  if (changes.outdated()) {
    committed = counted_elsewhere();
  } else if (!changes.empty()) {
    UniqueFunction<void()> queued;
    if (may_announce)
      queued = [&announce, &results] { std::exchange(announce, {})(std::move(results)); };
    committed = co_await commit(std::move(changes), durability, std::move(queued));
  }
  for (std::size_t i = 0; i < statuses.size() && !committed; ++i) {
    if (!statuses[i]) continue;
    statuses[i] = committed;
    if (announce) results[i] = committed.error();
  }
  if (announce) announce(std::move(results));
  co_return statuses;
}

Task<std::vector<Status>> HomeStore::apply_all(std::vector<AddressedFrame> frames,
                                               engine::Durability durability) {
  std::vector<Status> results(frames.size());
  if (under_way_ + frames.size() > under_way_max) {
    std::ranges::fill(results, Status(too_busy()));
    co_return results;
  }
  const UnderWay counted(*this, frames.size());
  Held held;
  co_await hold_all(frames, frames.front().deadline, held);

  Changes changes(*this);
  std::vector<std::size_t> changed, repaired;
  for (std::size_t i = 0; i < frames.size(); ++i) {
    const AddressedFrame& told = frames[i];
    results[i] = held.loaded[i] ? admit(told.arc, told.epoch) : held.loaded[i];
    const Keys::iterator key = held.holds[i].key();
    if (!results[i] || !merge_frame(told.arc, key, told.frame, durability, changes)) continue;
    changed.push_back(i);
    if (repairs(told, key->second.object, changes.all().back().draft.object)) repaired.push_back(i);
  }
  if (changes.outdated())
    for (const std::size_t i : changed) results[i] = counted_elsewhere();
  if (changes.empty() || changes.outdated()) co_return results;
  const Status committed = co_await commit(std::move(changes), durability);
  if (!committed)
    for (const std::size_t i : changed) results[i] = committed;
  else
    for (const std::size_t i : repaired)
      repaired_.note(held.holds[i].key()->first, parts_.clock.wall());
  co_return results;
}

// The log keeps the order: what a later commit brings to the disk it brings with all before it.
Task<Status> HomeStore::sync(std::vector<ArcId> arcs) {
  const std::uint64_t last = commits_;
  const Instant patience = parts_.clock.now() + sync_patience;
  while (synced_commits_ < last && parts_.clock.now() < patience)
    co_await sleep_until(parts_.clock, parts_.clock.now() + sync_patience / 8);
  if (synced_commits_ < last) {
    const std::uint64_t now = commits_;
    engine::Batch nothing;
    Task<Status> syncing = committed(parts_.db, std::move(nothing), engine::Durability::disk);
    const Status synced = co_await std::move(syncing);
    if (!synced) co_return synced;
    synced_commits_ = std::max(synced_commits_, now);
  }
  for (const ArcId id : arcs) {
    ArcState& arc = arcs_[id];
    if (!arc.halved && arc.last <= synced_commits_) arc.synced = true;
  }
  co_return Status();
}

}  // namespace ouro::kv
