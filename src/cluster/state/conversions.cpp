#include "cluster/state/conversions.hpp"

#include "cluster/state/names.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/state.hpp"

#include <algorithm>

namespace ouro::cluster {

const Conversion* find_conversion(const State& state, std::string_view name) {
  const auto at = state.conversions.find(name);
  return at == state.conversions.end() ? nullptr : &at->second;
}

const std::string* converted_through(const State& state, std::string_view name) {
  for (const auto& [converted, conversion] : state.conversions)
    if (converted == name || conversion.staging() == name) return &converted;
  return nullptr;
}

BucketProperties conversion_source(const State& state, std::string_view name) {
  if (const Conversion* const running = find_conversion(state, name)) return running->original;
  BucketProperties properties = bucket(state, name);
  if (!takes_values(properties)) properties.value_max = state.defaults.value_max;
  if (const auto strong = state.strong.find(name); strong != state.strong.end())
    properties.shards = std::max(properties.shards, strong->second.count());
  properties.own_family = 0;
  properties.former = 0;
  return properties;
}

bool needs_conversion(const BucketProperties& from, const BucketProperties& to) {
  return (to.conflicts == Conflicts::strong && from.conflicts != Conflicts::strong) ||
         to.placement != from.placement || to.shards < from.shards;
}

Status check_convertible(const BucketProperties& from, const BucketProperties& to) {
  const bool strong = to.conflicts == Conflicts::strong;
  if (from.type == BucketType::dynamodb || to.type == BucketType::dynamodb)
    return invalid("a bucket cannot be converted from or to type=dynamodb");
  if (strong && from.type == BucketType::set)
    return invalid(
        "a bucket with type=set cannot become strong, because strong buckets have no sets");
  if (!strong && (from.conflicts == Conflicts::strong || from.type != to.type))
    return invalid(
        "a conversion makes a bucket strong, changes its placement or lowers its shards: "
        "for another kind of bucket, export the keys and import them into a new one");
  return check_properties(to);
}

}  // namespace ouro::cluster
