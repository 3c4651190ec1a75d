// The state of each arc of a home loop.
#pragma once

#include "kv/model/storage_key.hpp"

#include <cstddef>
#include <map>
#include <vector>

namespace ouro::kv {

/// Orders arcs so that each precedes its halves.
inline bool coarser_first(ArcId a, ArcId b) { return a.bits != b.bits ? a.bits < b.bits : a < b; }

/// A map from which nothing is erased. A write looks its arc up several times, so an array by arc
/// number stands before the tree, which keeps the order.
template <class State>
class ArcTable {
 public:
  using Map = std::map<ArcId, State>;

  ArcTable() : recent_(recent_count, all_.end()) {}
  ArcTable(const ArcTable&) = delete;
  ArcTable& operator=(const ArcTable&) = delete;

  State& operator[](ArcId arc) {
    typename Map::iterator& entry = recent_[slot_of(arc)];
    if (entry == all_.end() || entry->first != arc) entry = all_.try_emplace(arc).first;
    return entry->second;
  }
  typename Map::const_iterator find(ArcId arc) const {
    const typename Map::const_iterator entry = recent_[slot_of(arc)];
    return entry != all_.end() && entry->first == arc ? entry : all_.find(arc);
  }
  bool contains(ArcId arc) const { return find(arc) != all_.end(); }
  /// The first entry whose arc number is at least `number`. Entries with one number are adjacent.
  typename Map::iterator lower_bound(ring::Arc number) { return all_.lower_bound({number, 0, 1}); }

  typename Map::iterator begin() { return all_.begin(); }
  typename Map::iterator end() { return all_.end(); }
  typename Map::const_iterator begin() const { return all_.begin(); }
  typename Map::const_iterator end() const { return all_.end(); }

 private:
  static constexpr std::size_t recent_count = 2048;

  /// Up to eight values of N do not collide in a ring of the default size.
  static std::size_t slot_of(ArcId arc) {
    return (arc.arc + std::size_t{arc.n} * 256) % recent_count;
  }

  Map all_;
  std::vector<typename Map::iterator> recent_;
};

}  // namespace ouro::kv
