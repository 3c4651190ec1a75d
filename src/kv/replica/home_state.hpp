// What the parts of HomeStore share: keys held in memory, changes not installed yet.
#pragma once

#include "kv/replica/home_store.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

constexpr std::size_t under_way_max = 32'768;
/// Do keys of the one lie in the stretch of the other?
inline bool overlap(ArcId a, ArcId b) {
  const auto bits = std::min(a.bits, b.bits);
  return a.arc >> (a.bits - bits) == b.arc >> (b.bits - bits);
}

inline std::size_t bytes_of(const Object& object) {
  std::size_t bytes = 0;
  for (const Sibling& sibling : object.live) bytes += size_of(sibling);
  return bytes;
}

/// Of one key: the same values, and the same known to be dead.
inline bool same(const Object& a, const Object& b) {
  const auto alike = [](const Sibling& x, const Sibling& y) {
    return x.dot == y.dot && x.removed == y.removed;
  };
  return a.rest == b.rest && std::ranges::equal(a.live, b.live, alike);
}

/// Does the frame bring what this replica had missed? One that names no write is the state that a
/// read has found.
inline bool repairs(const AddressedFrame& told, const Object& before, const Object& after) {
  return (told.late || told.frame.names.empty()) && !same(before, after);
}

inline std::string named(ArcId arc) {
  const bool own = arc.parent() != arc;
  return "arc " + std::to_string(arc.arc) + (own ? " (family " : " (n = ") + std::to_string(arc.n) +
         ")";
}

inline Error being_dropped(ArcId arc) {
  return {ErrorCode::busy, named(arc) + " is being removed from this node: try again later"};
}

inline Error counted_elsewhere() {
  return {ErrorCode::stale_epoch, "the key's bucket has other replicas now: ask again"};
}

inline Error begun_too_late() {
  return {ErrorCode::timeout, "the write's turn came when nobody waited for it any more"};
}

/// Of a write whose key could not be read: it was not begun, which error io would leave open.
inline Error not_begun(Error error) {
  if (error.code == ErrorCode::io) error.code = ErrorCode::corruption;
  return error;
}

/// After a commit that failed, for then the engine has failed for good: what it did not take was
/// not seen, whoever asks from now on.
template <class ArcState>
void fall_back(ArcState& arc) {
  arc.seen = arc.durable;
  arc.synced = false;
}

/// Some of the arc's keys that have a rest, after `last`; from the first on if that is empty.
/// Blocking.
using DataKeys = std::vector<std::string>;
Result<DataKeys> unsettled_keys(engine::Db& db, ArcId arc, const std::string& last = {});

/// What one change of one key leaves behind, not installed yet.
struct HomeStore::Draft {
  Object object;
  DotSet seen;
  std::vector<Dot> learned;
  std::optional<Dot> minted{};  ///< The one of `learned` that was made for this change.
};

/// A change of one key as a part of a batch.
struct HomeStore::Changed {
  ArcId arc;
  Keys::iterator key;
  Draft draft;
  bool newest = true;      ///< No later change of the batch has a clock of the same arc.
  std::uint64_t life = 0;  ///< ArcState::lives when it was queued.
};

/// What becomes one batch of the engine: changes of different keys, each over the clock that those
/// before it leave behind.
class HomeStore::Changes {
 public:
  explicit Changes(HomeStore& store) : store_(&store), partings_(store.partings_) {}

  /// Has a bucket parted from others since the first of them was decided? It may have taken its
  /// part of a clock without it.
  bool outdated() const { return store_->partings_ != partings_; }

  /// The arc's clock after all of them.
  const DotSet& seen(ArcId arc) const {
    const std::size_t last = behind_last(arc);
    return last > 0 ? all_[last - 1].draft.seen : store_->arcs_[arc].seen;
  }
  /// `draft.seen` goes on from seen().
  void add(ArcId arc, Keys::iterator key, Draft draft) {
    if (const std::size_t last = behind_last(arc); last > 0) {
      all_[last - 1].newest = false;
      all_[last - 1].draft.seen = DotSet();  // nobody asks for it any more, and it may be large
    }
    all_.push_back({arc, key, std::move(draft)});
  }
  /// A change that leaves the clock as it is. All of an arc share one copy of that.
  void add(ArcId arc, Keys::iterator key, Object object) {
    const std::size_t last = behind_last(arc);
    Draft draft{std::move(object), {}, {}};
    draft.seen = last > 0 ? std::move(all_[last - 1].draft.seen) : store_->arcs_[arc].seen;
    add(arc, key, std::move(draft));
  }
  /// The engine refused the batch, and nothing was awaited since it was decided. No reader saw
  /// its dots, so they are minted again: unused, they would stay gaps in every replica's clock.
  void return_dots() {
    for (auto change = all_.rbegin(); change != all_.rend(); ++change) {
      ArcState& arc = store_->arcs_[change->arc];
      const std::optional<Dot>& dot = change->draft.minted;
      if (!dot || dot->counter != arc.counter) continue;
      --arc.counter;
      if (!arc.recent.empty() && arc.recent.back().first == *dot) arc.recent.pop_back();
    }
  }
  bool empty() const { return all_.empty(); }
  std::vector<Changed>& all() { return all_; }
  const std::vector<Changed>& all() const { return all_; }

 private:
  /// One behind the arc's last change, 0 if it has none. (Mostly there is one change. Where there
  /// are hundreds they are of one arc, see settle_held(), and the last is found at once.)
  std::size_t behind_last(ArcId arc) const {
    std::size_t at = all_.size();
    while (at > 0 && all_[at - 1].arc != arc) --at;
    return at;
  }

  HomeStore* store_;
  std::uint64_t partings_;
  std::vector<Changed> all_;
};

/// Keeps a key's state in memory while a change of it is under way. Its arc is not set here but by
/// load_key(), once it is known to be one: another change of the key may know better.
class HomeStore::Hold {
 public:
  Hold(HomeStore& store, std::string key)
      : store_(store), key_(store.keys_.try_emplace(std::move(key)).first) {
    ++key_->second.users;
  }
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;
  ~Hold() {
    if (--key_->second.users == 0) store_.keys_.erase(key_);
  }
  Keys::iterator key() const { return key_; }

 private:
  HomeStore& store_;
  Keys::iterator key_;
};

/// Counts a request among those under way, which are bounded. The keys of streams are not: a chunk
/// has a bound of its own.
class HomeStore::UnderWay {
 public:
  explicit UnderWay(HomeStore& store, std::size_t count = 1) : store_(store), count_(count) {
    store_.under_way_ += count_;
  }
  UnderWay(const UnderWay&) = delete;
  UnderWay& operator=(const UnderWay&) = delete;
  ~UnderWay() { store_.under_way_ -= count_; }

 private:
  HomeStore& store_;
  std::size_t count_;
};

}  // namespace ouro::kv
