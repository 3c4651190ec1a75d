#include "cluster/planning/redundancy.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace ouro::cluster {
namespace {

using Weakness = Exposure::Kind;

std::string setting_command(const std::string& name, const std::string& setting) {
  if (name.empty()) return shell_command({"ouro", "bucket", "defaults", setting});
  return shell_command(with_operands({"ouro", "bucket", "set"}, {name, setting}));
}

/// A second region needs a scope. `global` keeps the guarantees that one region has.
std::string scope_setting(const BucketProperties& bucket) {
  const bool is_open = bucket.conflicts != Conflicts::strong && bucket.scope == Scope::local;
  return is_open ? " scope=global" : "";
}

class Survey {
 public:
  explicit Survey(const State& state) : state_(state) {
    for (const auto& [region, name] : state.regions)
      if (const std::size_t count = ring_members(state.table.seats, region).size(); count > 0)
        nodes_[region] = static_cast<unsigned>(count);
  }

  void add(const std::string& name, const BucketProperties& bucket) {
    if (bucket.durability != Durability::disk)
      note(Weakness::not_durable, {}, name, setting_command(name, "durability=disk"));
    if (!name.empty() && follows_defaults(bucket, state_.defaults)) return;
    const Layout layout = effective_layout(bucket, state_.table.first);
    if (bucket.n == 1 && state_.table.seats.size() > 1 && nodes_.size() < 2 && !name.empty())
      note(Weakness::one_replica, {}, name, setting_command(name, three_replicas(bucket)));
    if (bucket.conflicts == Conflicts::strong && bucket.n == 2)
      note(Weakness::two_voters, {}, name, setting_command(name, three_replicas(bucket)));
    if (layout.size() == 1 && nodes_.size() > 1)
      note(Weakness::one_region, layout.front().region, name,
           setting_command(name, "regions=" + layout_text(state_, with_second_region(bucket))) +
               scope_setting(bucket));
    for (const RegionReplicas& part : bucket.regions)
      if (const auto count = nodes_.find(part.region);
          count != nodes_.end() && count->second < part.n)
        note(Weakness::few_nodes, part.region, name,
             shell_command({"ouro", "serve", "--region",
                            std::string(region_name(state_, part.region)), "--join", "HOST:PORT"}));
  }

  std::vector<Exposure> result() && {
    std::vector<Exposure> all;
    all.reserve(found_.size());
    for (auto& [key, exposure] : found_) all.push_back(std::move(exposure));
    return all;
  }

 private:
  /// The setting for a bucket that has fewer.
  std::string three_replicas(const BucketProperties& bucket) const {
    if (bucket.regions.empty()) return "n=3";
    Layout layout = with_another_replica(state_, bucket.regions).value_or(bucket.regions);
    layout.front().n += 3 - replica_count(layout);
    return "regions=" + layout_text(state_, layout);
  }

  Layout with_second_region(const BucketProperties& bucket) const {
    Layout layout = actual_layout(bucket, state_.table);
    const RegionId own = effective_layout(bucket, state_.table.first).front().region;
    const auto other = std::ranges::find_if(nodes_, [own](auto& at) { return at.first != own; });
    layout.push_back({other->first, std::min({other->second, bucket.n, 3U})});
    if (bucket.conflicts != Conflicts::strong || replica_count(layout) % 2 == 1) return layout;
    if (layout.back().n > 1)
      --layout.back().n;
    else
      ++layout.front().n;
    return layout;
  }

  // The defaults come first, and stand apart because their command fixes no other bucket.
  void note(Weakness kind, std::optional<RegionId> region, const std::string& name,
            std::string fix) {
    const auto [at, is_new] = found_.try_emplace({kind, !name.empty(), region});
    if (is_new)
      at->second = {kind,
                    region ? std::string(region_name(state_, *region)) : "",
                    name.empty(),
                    {},
                    std::move(fix)};
    if (!name.empty()) at->second.buckets.push_back(name);
  }

  const State& state_;
  std::map<RegionId, unsigned> nodes_;  // that store data
  std::map<std::tuple<Weakness, bool, std::optional<RegionId>>, Exposure> found_;
};

}  // namespace

std::vector<Exposure> exposures(const State& state) {
  Survey survey(state);
  survey.add({}, state.defaults);
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped) survey.add(name, bucket.properties);
  return std::move(survey).result();
}

}  // namespace ouro::cluster
