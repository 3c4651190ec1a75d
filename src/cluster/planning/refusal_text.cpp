#include "cluster/planning/refusal_text.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/apply/apply.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace ouro::cluster {
namespace {

constexpr std::size_t objection_names_max = 8;

std::string abridged_list(const std::vector<std::string>& words) {
  const std::size_t listed = std::min(words.size(), objection_names_max);
  std::string text;
  for (std::size_t i = 0; i < listed; ++i) text.append(i == 0 ? "" : ", ").append(words[i]);
  if (listed < words.size())
    text.append(" and ").append(std::to_string(words.size() - listed)).append(" more");
  return text;
}

std::string list_with_noun(const std::string& noun, const std::vector<std::string>& words) {
  return noun + (words.size() == 1 ? " " : "s ") + abridged_list(words);
}

/// Why the arcs of `blockage` wait.
std::string blockage_cause(const State& state, const Blockage& blockage) {
  const auto is_cause = [&](const BucketProperties& bucket) {
    return blockage.families.contains(bucket.family()) && needs_every_replica(state, bucket);
  };
  if (is_cause(state.defaults)) return "every replica is needed for the default properties";
  std::vector<std::string> causes, affected;
  for (const auto& [name, bucket] : state.buckets) {
    if (bucket.dropped || !blockage.families.contains(bucket.properties.family())) continue;
    (is_cause(bucket.properties) ? causes : affected).push_back(name);
  }
  if (!causes.empty()) return "every replica is needed for " + list_with_noun("bucket", causes);
  if (affected.empty() || blockage.families.contains(state.defaults.family()))
    return "too few of their replicas are up";
  return "too few replicas are up for " + list_with_noun("bucket", affected);
}

bool would_accept(State state, CommandBody body) {
  return apply(state, {std::move(body), {}}) && !ArcLists(state).stands_still();
}

}  // namespace

std::string members_text(const State& state, const std::set<NodeId>& nodes) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.push_back(state.members.at(node).name);
  return abridged_list(names);
}

std::string arc_list_text(const ArcBitmap& arcs) {
  std::vector<std::string> numbers;
  for (const ring::Arc arc : arcs.arcs()) numbers.push_back(std::to_string(arc));
  return numbers.empty() ? "no arcs" : list_with_noun("arc", numbers);
}

std::string arc_list_text(const State& state, const std::set<NodeId>& nodes) {
  const ArcLists lists(state);
  const auto is_named = [&nodes](NodeId node) { return nodes.contains(node); };
  ArcBitmap arcs;
  for (const unsigned family : lists.examples())
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      const ListPair pair = lists.lists(arc, family);
      if (std::ranges::any_of(pair.reads(), is_named) ||
          std::ranges::any_of(pair.new_list, is_named))
        arcs.insert(arc);
    }
  return arc_list_text(arcs);
}

std::string blockage_text(const State& state, const Blockage& blockage) {
  std::string text = "without " + members_text(state, blockage.nodes) + ", ";
  if (!blockage.arcs.empty())
    text +=
        arc_list_text(blockage.arcs) + " cannot move, because " + blockage_cause(state, blockage);
  if (blockage.strong.empty()) return text;
  return text + (blockage.arcs.empty() ? "" : ", and ") + "shards of " +
         list_with_noun("bucket", {blockage.strong.begin(), blockage.strong.end()}) +
         " lack their majority";
}

Objection with_remedy(Objection objection, const State& state, const AutopilotFacts& facts,
                      const std::set<NodeId>& down) {
  const auto advise = [&objection](const std::string& text, std::string command) {
    objection.detail.append(": ").append(text);
    objection.command = std::move(command);
    return objection;
  };
  const std::string who = members_text(state, down);
  // A node that responds cannot be declared lost.
  if (std::ranges::any_of(down, [&facts](NodeId node) { return facts.is_sick(node); }))
    return advise("start or repair " + who + ", or stop what cannot be repaired", "ouro doctor");
  std::vector<NodeId> nodes(down.begin(), down.end());
  nodes.resize(std::min(nodes.size(), objection_names_max));
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.push_back(state.members.at(node).name);
  const std::string text =
      "start " + who + ", or declare " + (down.size() == 1 ? "it" : "them") + " lost";
  if (would_accept(state, ForgetLost{nodes, false}))
    return advise(text, shell_command(with_operands({"ouro", "cluster", "lost"}, names)));
  if (would_accept(state, ForgetLost{nodes, true}))
    return advise(
        text + ", which can lose acknowledged writes",
        shell_command(with_operands({"ouro", "cluster", "lost"}, names, {"--accept-data-loss"})));
  if (state.change) return advise("start " + who + ", or abort the change", "ouro cluster abort");
  return advise("start " + who, "ouro cluster status");
}

std::string join_command(const State& state, const AutopilotFacts& facts, NodeId node) {
  std::vector<std::string> words{"ouro", "serve", "--join", "HOST:PORT"};
  for (const auto& [id, contact] : state.members) {
    if (contact.lost || !facts.is_healthy(id)) continue;
    const bool is_ipv6 = contact.host.contains(':');
    words.back() = is_ipv6 ? '[' + contact.host + ']' : contact.host;
    words.back().append(":").append(std::to_string(contact.peer_port));
    break;
  }
  if (has_regions(state))
    words.insert(words.end(),
                 {"--region", std::string(region_name(state, region_of(state, node)))});
  return shell_command(words);
}

}  // namespace ouro::cluster
