// How the names of dropped buckets are forgotten: else every name that ever was would stay for
// ever.
//
// The log must know of a dropped bucket for as long as a member may have a key of it, or somebody
// has written to it since. That is for the members to say, and no write may come in between: so the
// names take no values while they are asked.
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/names.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

namespace ouro::cluster {

std::vector<std::string> closed_names(const State& state) {
  std::vector<std::string> names;
  for (const auto& [name, bucket] : state.buckets)
    if (bucket.dropped && !takes_values(bucket.properties)) names.push_back(name);
  return names;
}

namespace apply_parts {
namespace {

std::string count_of(const std::vector<std::string>& names) {
  return std::to_string(names.size()) + " names of dropped buckets";
}

/// Each once, and each so that `holds`.
template <class Holds>
Status check_names(const State& state, const std::vector<std::string>& names, Holds holds) {
  if (std::ranges::adjacent_find(names, std::ranges::greater_equal()) != names.end())
    return refuse(ErrorCode::invalid_argument, "the names are not in order");
  for (const std::string& name : names) {
    const auto at = state.buckets.find(name);
    if (at == state.buckets.end() || !at->second.dropped || !holds(at->second))
      return refuse(ErrorCode::stale_epoch, "bucket " + name + " is in use again");
  }
  return {};
}

}  // namespace

Result<Applied> carry_out(State& state, const CloseNames& close, const Origin&) {
  if (state.change)
    return refuse(ErrorCode::busy,
                  "a topology change is running: bucket names are removed after it finishes");
  if (close.names.empty()) return already(state, "there are no names to forget");
  const Status valid = check_names(state, close.names, [](const Bucket&) { return true; });
  if (!valid) return valid.error();

  begin(state);
  for (const std::string& name : close.names) state.buckets[name].properties.value_max = 0;
  fence_all(state);
  return untold(state, count_of(close.names) + " are about to be forgotten");
}

Result<Applied> carry_out(State& state, const ForgetNames& forget, const Origin&) {
  const auto since = [&](Epoch changed) { return changed > forget.closed; };
  const bool stale = state.change || std::ranges::any_of(state.changed_at, since);
  if (stale && !forget.names.empty())
    return refuse(ErrorCode::stale_epoch, "arcs have changed since the members were queried");
  const auto closed = [](const Bucket& bucket) { return !takes_values(bucket.properties); };
  const Status valid = check_names(state, forget.names, closed);
  if (!valid) return valid.error();
  const std::vector<std::string> open_again = closed_names(state);
  if (open_again.empty()) return already(state, "no names are about to be forgotten");

  begin(state);
  for (const std::string& name : open_again)
    state.buckets[name].properties.value_max = BucketProperties().value_max;
  for (const std::string& name : forget.names) {
    state.buckets.erase(name);
    state.converted.erase(name);
  }
  return untold(state, count_of(forget.names) + " were forgotten");
}

}  // namespace apply_parts
}  // namespace ouro::cluster
