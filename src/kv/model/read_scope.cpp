#include "kv/model/read_scope.hpp"

#include "kv/model/targets.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

cluster::ListParts own_region_first(const cluster::View& view, std::span<const NodeId> replicas,
                                    cluster::Scope scope, cluster::RegionId origin) {
  cluster::ListParts lists = view.quorum_lists(replicas, scope, origin);
  const auto own = std::ranges::find_if(
      lists, [&](std::span<const NodeId> list) { return view.region_of(list.front()) == origin; });
  if (own != lists.end()) std::rotate(lists.begin(), own, own + 1);
  return lists;
}

}  // namespace

cluster::ListParts read_lists(const cluster::View& view, std::span<const NodeId> replicas,
                              cluster::Scope scope, NodeId self) {
  if (!view.has_regions() || replicas.empty()) return {replicas};
  return own_region_first(view, replicas, scope, view.region_of(self));
}

bool is_global(const cluster::View& view, std::string_view bucket,
               std::optional<cluster::Scope> scope) {
  if (!view.has_regions()) return false;
  const auto spans_regions = [scope](const cluster::BucketProperties& properties) {
    return properties.regions.size() > 1 &&
           scope.value_or(properties.scope) == cluster::Scope::global;
  };
  const cluster::Terms terms = view.terms(bucket, 0);
  return spans_regions(terms.now) || spans_regions(terms.joint);
}

Outcome<ReadNeeds> read_needs(const Get& request, const cluster::BucketProperties& bucket,
                              const cluster::ListParts& lists) {
  std::size_t largest = 0;
  for (const std::span<const NodeId> list : lists) largest = std::max(largest, list.size());
  // The bucket's numbers may be meant for another scope or region, so they are never invalid.
  const cluster::BucketProperties majorities;
  if (const auto valid = read_demands(request, majorities, largest); !valid) return valid.error();
  const unsigned r = request.r.value_or(bucket.r);
  const unsigned pr = request.pr.value_or(bucket.pr);
  ReadNeeds needs;
  for (const std::span<const NodeId> list : lists) {
    const std::size_t primaries = pr == 0 ? 0 : capped_quorum(pr, list.size());
    const std::size_t responses = std::max(capped_quorum(r, list.size()), primaries);
    needs.push_back(read_need(responses, primaries, list.size()));
  }
  return std::as_const(needs);  // g++ 12 reports a false overread in small_vector's move
}

void put_quorums_first(std::vector<ReadReplica>& replicas, const ReadNeeds& needs) {
  ReadNeeds left = needs;
  auto end = replicas.begin();
  for (auto replica = replicas.begin(); replica != replicas.end(); ++replica) {
    std::size_t& missing = left[replica->list].r;
    if (missing == 0) continue;
    --missing;
    std::rotate(end++, replica, replica + 1);
  }
}

Error refilled_regionally() {
  return {ErrorCode::busy, "this replica has not been refilled from the other regions yet"};
}

std::string regions_text(const cluster::View& view, std::span<const NodeId> nodes) {
  std::set<cluster::RegionId> regions;
  for (const NodeId node : nodes) regions.insert(view.region_of(node));
  std::string text = regions.size() == 1 ? "region " : "regions ";
  for (const cluster::RegionId region : regions) {
    if (region != *regions.begin()) text += ", ";
    text += view.region_name(region);
  }
  return text;
}

}  // namespace ouro::kv
