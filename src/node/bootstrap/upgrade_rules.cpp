#include "node/bootstrap/upgrade_rules.hpp"

#include "base/feature.hpp"
#include "cluster/apply/apply.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <vector>

namespace ouro::node {
namespace {

/// The release before this one supports the base level too. It must not be running when the level
/// rises, because it cannot read a snapshot that lists a lost member of a lower level.
bool has_this_release(const cluster::Member& member) {
  return member.features.max > feature_level_base;
}

std::string member_names(const cluster::State& state, const std::vector<NodeId>& nodes) {
  std::vector<std::string_view> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.emplace_back(state.members.at(node).name);
  return fmt::to_string(fmt::join(names, ", "));
}

std::string upgrade_advice(const UpgradeSigns& signs, const std::vector<NodeId>& missing) {
  std::vector<NodeId> down, outdated;
  for (const NodeId node : missing)
    if (node != signs.self) (signs.reachable.contains(node) ? outdated : down).push_back(node);
  std::string text;
  // Without a leader, a member that has started this release cannot register.
  if (!outdated.empty() && signs.is_current)
    text += fmt::format(". Still on an older release: {}", member_names(signs.state, outdated));
  if (!down.empty())
    text += fmt::format(
        ". Not running: {}. To go on without a member that is gone for good, restart this node "
        "with --upgrade-without NAME",
        member_names(signs.state, down));
  if (!signs.is_current)
    text +=
        ". The metadata has no leader: if a majority of its voters is gone for good, run `ouro "
        "cluster recover` first";
  for (const std::string& name : signs.options.without)
    if (!member_named(signs.state, name))
      text += fmt::format(". --upgrade-without names {:?}, which is not a member", name);
  return text;
}

/// A topology change that could not end without these members is aborted first.
cluster::CommandBody loss_step(const cluster::State& state, const cluster::ForgetLost& loss) {
  cluster::State trial = state;
  if (!state.change || cluster::apply(trial, {loss, {}})) return loss;
  const cluster::Abort abort{state.change->id};
  if (cluster::apply(trial, {abort, {}}) && cluster::apply(trial, {loss, {}})) return abort;
  return loss;
}

}  // namespace

UpgradeStep next_upgrade_step(const UpgradeSigns& signs) {
  std::vector<NodeId> missing;
  for (const auto& [id, member] : signs.state.members)
    if (!member.lost && !has_this_release(member)) missing.push_back(id);
  UpgradeStep step;
  step.reason = fmt::format(
      "the data has feature level {}, which rises to {} once all members have started this "
      "release{}",
      signs.state.feature_level, feature_level_base, upgrade_advice(signs, missing));
  if (!signs.is_current) return step;
  const auto is_gone = [&signs](NodeId node) {
    return signs.dead.contains(node) && !signs.reachable.contains(node) &&
           std::ranges::contains(signs.options.without, signs.state.members.at(node).name);
  };
  if (missing.empty())
    step.command = cluster::SetFeatureLevel{feature_level_base};
  else if (std::ranges::all_of(missing, is_gone))
    step.command = loss_step(signs.state, {missing, signs.options.accept_data_loss});
  return step;
}

}  // namespace ouro::node
