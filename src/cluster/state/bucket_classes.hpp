// Groups buckets by the properties that matter to replication.
//
// A cluster may have 100,000 buckets, but they fall into few classes. Code that asks whether any
// bucket has some layout, quorum or type visits one bucket of each class.
#pragma once

#include "cluster/state/chunked_map.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster {

/// The first bucket of each class, in the order of their names. class_less(Value, Value) defines
/// the classes. A Summary of ChunkedMap.
template <class Value>
class BucketClasses {
 public:
  using Entry = std::pair<std::string, Value>;

  auto begin() const { return examples_.begin(); }
  auto end() const { return examples_.end(); }

  void add(const Entry& bucket) {
    const auto before = [&](std::size_t i) {
      return class_less(examples_[i].second, bucket.second);
    };
    const auto place = std::partition_point(by_class_.begin(), by_class_.end(), before);
    if (place != by_class_.end() && !class_less(bucket.second, examples_[*place].second)) return;
    by_class_.insert(place, examples_.size());
    examples_.push_back(bucket);
  }
  void merge(const BucketClasses& later) {
    for (const Entry& bucket : later) add(bucket);
  }

 private:
  std::vector<Entry> examples_;
  std::vector<std::size_t> by_class_;  // indexes into examples_
};

template <class Value>
using BucketMap = ChunkedMap<Value, BucketClasses<Value>>;

}  // namespace ouro::cluster
