#include "kv/backup/bucket_selection.hpp"

#include "base/check.hpp"
#include "kv/model/storage_key.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

namespace ouro::kv {

BucketSelection::BucketSelection(std::shared_ptr<const cluster::View> view,
                                 std::span<const BucketGeneration> requested)
    : view_(std::move(view)) {
  std::set<unsigned> families;
  std::set<std::tuple<unsigned, unsigned, unsigned, cluster::Scope>> classes;
  for (std::size_t i = 0; i < requested.size(); ++i) {
    const auto& [name, generation] = requested[i];
    check(i == 0 || requested[i - 1].name < name);
    const cluster::BucketProperties& bucket = view_->bucket(name);
    behind_ = behind_ || bucket.generation < generation;
    if (bucket.generation > generation) dropped_.push_back(i);
    if (bucket.generation != generation) continue;
    current_.push_back({i, name, &bucket});
    families.insert(bucket.family());
    // The settings of a changing bucket differ from arc to arc.
    const auto [now, other] = view_->terms(name, 0);
    if (&now != &other || classes.emplace(bucket.family(), bucket.r, bucket.w, bucket.scope).second)
      quorum_classes_.push_back(current_.back());
  }
  families_.assign(families.begin(), families.end());
}

const BucketSelection::Bucket* BucketSelection::find(std::string_view data_key) const {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key) return nullptr;
  const auto found = std::ranges::lower_bound(current_, key->bucket, {}, &Bucket::name);
  const bool matches = found != current_.end() && found->name == key->bucket &&
                       found->properties->generation == key->generation;
  return matches ? &*found : nullptr;
}

}  // namespace ouro::kv
