// Declaring and dropping secondary indexes.
#include "base/feature.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/names.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::apply_parts {
namespace {

std::string index_title(const std::string& bucket, const std::string& name) {
  return "index " + name + " of bucket " + bucket;
}

/// The largest number of `indexes` that cover one key with `prefix`.
std::size_t most_covering(IndexDefinitions indexes, const std::string& prefix) {
  const auto covering = [indexes](const std::string& key) {
    return static_cast<std::size_t>(std::ranges::count_if(
        indexes, [&key](const IndexDefinition& index) { return index.covers(key); }));
  };
  std::size_t most = covering(prefix);
  for (const IndexDefinition& index : indexes)
    if (index.prefix.starts_with(prefix)) most = std::max(most, covering(index.prefix));
  return most;
}

Status check_index_fits_bucket(const State& state, const CreateIndex& create) {
  if (const BucketProperties properties = bucket(state, create.bucket); !is_indexable(properties))
    return invalid("a bucket of type " + std::string(name(properties.type)) +
                   " cannot have indexes");
  const auto strong = state.strong.find(create.bucket);
  if (strong == state.strong.end()) {
    if (!create.index.unique && create.index.prefix.empty()) return {};
    return invalid("unique and prefix apply only to indexes of strong buckets");
  }
  const Status able = require(state.feature_level, Feature::strong_indexes,
                              "an index on strong bucket " + create.bucket);
  if (!able) return invalid(able.error().message);
  if (strong->second.phase == StrongPhase::active) return {};
  return refuse(ErrorCode::busy,
                "strong bucket " + create.bucket + " is being created or dropped: try again later");
}

Status check_index_room(const State& state, const CreateIndex& create) {
  if (most_covering(indexes_of(state, create.bucket), create.index.prefix) >= IndexLimits::per_key)
    return invalid("bucket " + create.bucket + " has " + std::to_string(IndexLimits::per_key) +
                   " indexes on the same keys, which is the limit: drop one first");
  if (indexes_of(state, create.bucket).size() >= IndexLimits::per_bucket)
    return invalid("bucket " + create.bucket + " has " + std::to_string(IndexLimits::per_bucket) +
                   " indexes, which is the limit: drop one first");
  std::size_t count = 0;
  for (const auto& [bucket, indexes] : state.indexes) {
    count += indexes.size();
    if (std::ranges::count(indexes, create.index.id, &IndexDefinition::id) > 0)
      return refuse(ErrorCode::busy, "the id of the new index is in use: try again");
  }
  if (count < IndexLimits::per_cluster) return {};
  return invalid("the cluster has " + std::to_string(count) +
                 " indexes, which is the limit: drop one first");
}

/// Begins the epoch. A bucket that follows the defaults is configured as it is, with its keys.
Status begin_configured(State& state, const std::string& name, const Origin& origin) {
  const auto known = state.buckets.find(name);
  if (known != state.buckets.end() && !known->second.dropped) {
    begin(state);
    return {};
  }
  if (state.held.contains(name))
    return refuse(ErrorCode::busy, "bucket " + name + " is being configured: try again");
  SetBucket set{name, bucket(state, name), BucketContent::some};
  if (!takes_values(set.properties)) set.properties.value_max = state.defaults.value_max;
  const Result<Applied> configured = carry_out(state, set, origin);
  if (!configured) return configured.error();
  return {};
}

}  // namespace

Status check_keeps_indexes(const State& state, const std::string& name,
                           const BucketProperties& wanted) {
  if (!state.indexes.contains(name)) return {};
  if (wanted.conflicts == Conflicts::strong && bucket(state, name).conflicts != Conflicts::strong)
    return invalid(
        "bucket " + name +
        " has indexes: to make it strong with its indexes and keys, run: " + convert_command(name));
  if (is_indexable(wanted)) return {};
  return invalid("bucket " + name +
                 " has indexes, which counters and sets cannot have: drop them "
                 "first (see ouro index list)");
}

void forget_indexes(State& state, const std::string& name) { state.indexes.erase(name); }

Result<Applied> carry_out(State& state, const CreateIndex& create, const Origin& origin) {
  if (const Status checked = check_bucket_name(create.bucket); !checked) return checked.error();
  if (const Status checked = check_index(create.index); !checked) return checked.error();
  if (create.index.id == 0) return invalid("an index needs an id other than 0");
  if (const Status fits = check_index_fits_bucket(state, create); !fits) return fits.error();
  const std::string title = index_title(create.bucket, create.index.name);
  std::string what = title + " was created on";
  for (const std::string& field : create.index.fields) what += " " + field;
  if (const auto* const known = find_index(indexes_of(state, create.bucket), create.index.name)) {
    if (known->fields == create.index.fields && known->delimiter == create.index.delimiter &&
        known->ignore_case == create.index.ignore_case && known->unique == create.index.unique &&
        known->prefix == create.index.prefix)
      return already(state, what);
    return refuse(ErrorCode::exists,
                  title + " exists with another definition: drop it first, or use another name");
  }
  if (const Status room = check_index_room(state, create); !room) return room.error();
  if (const Status begun = begin_configured(state, create.bucket, origin); !begun)
    return begun.error();
  IndexDefinition index = create.index;
  index.epoch = state.epoch;
  std::vector<IndexDefinition>& indexes = state.indexes[create.bucket];
  const auto place = std::ranges::lower_bound(indexes, index.name, {}, &IndexDefinition::name);
  indexes.insert(place, std::move(index));
  return told(state, origin, what);
}

Result<Applied> carry_out(State& state, const DropIndex& drop, const Origin& origin) {
  const IndexDefinitions present = indexes_of(state, drop.bucket);
  if (find_index(present, drop.name) == nullptr)
    return refuse(ErrorCode::not_found, unknown_index_text(drop.bucket, drop.name, present));
  begin(state);
  std::vector<IndexDefinition>& indexes = state.indexes[drop.bucket];
  std::erase_if(indexes, [&drop](const IndexDefinition& index) { return index.name == drop.name; });
  if (indexes.empty()) forget_indexes(state, drop.bucket);
  return told(state, origin, index_title(drop.bucket, drop.name) + " was dropped");
}

}  // namespace ouro::cluster::apply_parts
