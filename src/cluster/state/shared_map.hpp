// A map by name that its copies share until one of them changes it.
//
// States and views of the cluster are copied with every entry of the metadata log. The first change
// copies all entries, so a map that can be large is a ChunkedMap instead.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace ouro::cluster {

/// Reads as a std::map; to change it, edit(). One thread may change its copy while others read
/// theirs, if it keeps the one that it copied until it is done.
template <class Value>
class SharedMap {
 public:
  using Map = std::map<std::string, Value, std::less<>>;
  using key_type = typename Map::key_type;

  SharedMap() : map_(std::make_shared<Map>()) {}

  auto begin() const { return map_->cbegin(); }
  auto end() const { return map_->cend(); }
  auto find(std::string_view name) const { return map_->find(name); }
  bool contains(std::string_view name) const { return map_->contains(name); }
  const Value& at(std::string_view name) const { return map_->at(std::string(name)); }
  std::size_t size() const { return map_->size(); }
  bool empty() const { return map_->empty(); }

  /// This copy's own map, until it is copied again. Copies the map if others share it.
  Map& edit() {
    if (map_.use_count() > 1) map_ = std::make_shared<Map>(*map_);
    return *map_;
  }
  Value& operator[](const std::string& name) { return edit()[name]; }

  /// The same for all copies that share one map, for as long as it is held.
  std::shared_ptr<const void> identity() const { return map_; }

 private:
  std::shared_ptr<Map> map_;
};

}  // namespace ouro::cluster
