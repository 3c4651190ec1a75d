#include "api/monitoring/overview/autopilot_advice.hpp"

#include "api/monitoring/overview/advice_words.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/planning/blocked_moves.hpp"
#include "cluster/state/layouts.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

/// Adds `advice` if `applies` holds for the defaults or a bucket, and names those before its text.
void advise_on_buckets(const cluster::State& state, Advice advice,
                       const std::function<bool(const cluster::BucketProperties&)>& applies,
                       std::vector<Advice>& found) {
  std::vector<std::string> names;
  if (applies(state.defaults)) {
    names.emplace_back("the default properties");
    advice.fix = "ouro bucket defaults";
  }
  for (const auto& [bucket_name, bucket] : state.buckets) {
    if (bucket.dropped || !applies(bucket.properties)) continue;
    if (names.empty())
      advice.fix = shell_command(with_operands({"ouro", "bucket", "show"}, {bucket_name}));
    names.push_back("bucket " + bucket_name);
  }
  if (names.empty()) return;
  advice.text = fmt::format("because of {}, {}", name_list(names), advice.text);
  found.push_back(std::move(advice));
}

void add_blocking_buckets(const cluster::State& state, std::vector<Advice>& found) {
  std::map<cluster::RegionId, std::size_t> owners;
  for (const auto& [node, seat] : state.table.seats)
    if (seat.weight > 0) ++owners[seat.region];
  // A region that has no spare node even for the defaults is no fault of a bucket.
  const auto takes_spares = [&](const cluster::RegionReplicas& part) {
    return part.n >= owners[part.region] && owners[part.region] > state.defaults.configured_n();
  };
  advise_on_buckets(
      state,
      {Severity::info, "bucket_blocks_rebuild",
       "the autopilot could not rebuild all replicas of a dead node, or remove it: use at least "
       "three replicas, fewer than there are nodes, and majority quorums",
       ""},
      [&](const cluster::BucketProperties& bucket) {
        return cluster::needs_every_replica(state, bucket) ||
               std::ranges::any_of(effective_layout(bucket, state.table.first), takes_spares);
      },
      found);
  advise_on_buckets(
      state,
      {Severity::info, "bucket_blocks_removal",
       "a write may be on one disk only, and the autopilot then removes no dead member: use w=2 or "
       "more with durability=disk, or declare dead nodes lost yourself",
       ""},
      [](const cluster::BucketProperties& bucket) {
        return (bucket.w == 1 && bucket.pw <= 1) || bucket.durability != cluster::Durability::disk;
      },
      found);
}

}  // namespace

std::vector<Advice> autopilot_advice(const cluster::State& state) {
  std::vector<Advice> found;
  const cluster::AutopilotState& autopilot = state.autopilot;
  if (!autopilot.enabled || state.members.size() == 1) return found;
  if (!state.change && owner_count(state) < autopilot.intended_owners)
    found.push_back(
        {Severity::info, "cluster_shrunk",
         fmt::format("failures have shrunk the cluster from {} nodes with data to {}: start or "
                     "repair the others, or add nodes",
                     autopilot.intended_owners, owner_count(state)),
         has_regions(state) ? "ouro serve --region REGION --join HOST:PORT"
                            : "ouro serve --join HOST:PORT"});
  if (autopilot.mark == cluster::SingleCopyMark::set)
    found.push_back({Severity::info, "autopilot_marked",
                     "the autopilot's mark is set, so it removes no dead member: clear the mark "
                     "while all members are up",
                     "ouro cluster autopilot unmark"});
  add_blocking_buckets(state, found);
  return found;
}

}  // namespace ouro::api
