#include "kv/storage/range_reconciler.hpp"

#include "base/check.hpp"
#include "kv/model/object.hpp"

#include <algorithm>

namespace ouro::kv {

bool RangeReconciler::overflowed() const {
  return values_.size() + keys_.size() > sent_.size() + 4 * limits_.omitted_dots;
}

Result<std::size_t> RangeReconciler::scan(const ArcSnapshot& at) {
  check(!scanned_);
  Status added;
  Result<Visited> visited = visit_records(at, {range_.start, range_.end}, limits_,
                                          [&](std::string_view key, std::string_view record) {
                                            added = add(key, record);
                                            return added && !overflowed();
                                          });
  if (!visited) return visited.error();
  if (!added) return added.error();
  scanned_ = overflowed() || visited->end == range_.end;
  range_.start = std::move(visited->end);
  return visited->bytes;
}

Status RangeReconciler::add(std::string_view key, std::string_view record) {
  if (std::binary_search(sent_.begin(), sent_.end(), key)) {
    keys_.emplace_back(key);
    return {};
  }
  const Result<Object> object = decode_record(SharedBytes(nullptr, record));
  if (!object) return object.error();
  bool needs_merge = !object->rest.empty();
  for (const Sibling& value : object->live) {
    if (!range_.clock.contains(value.dot)) {
      needs_merge = true;
      continue;
    }
    values_.push_back({value.dot, std::string(key)});
    hashes_.push_back(value_hash(key, value.dot));
    digest_.add(hashes_.back());
  }
  if (needs_merge) keys_.emplace_back(key);
  return {};
}

// A common dot that is live only at the source is dead here, so a merge would ignore it too.
bool RangeReconciler::reconcile(const SetSketch& sketch) {
  check(scanned_ && !overflowed() && dead_.empty());
  const auto different = sketch.difference(hashes_);
  if (!different) return false;
  for (std::size_t i = 0; i < values_.size(); ++i) {
    if (!std::ranges::binary_search(*different, hashes_[i])) continue;
    dead_.push_back(values_[i].dot);
    keys_.push_back(values_[i].data_key);
  }
  std::sort(dead_.begin(), dead_.end());
  std::ranges::sort(keys_);
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  return true;
}

}  // namespace ouro::kv
