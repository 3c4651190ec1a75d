#include "api/monitoring/overview/outage_advice.hpp"

#include "api/monitoring/overview/advice_words.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

// A single node and a whole region have advice of their own.
void add_zone_advice(const Situation& situation, std::vector<Advice>& found) {
  std::map<std::string, std::vector<std::string>> down;
  std::set<std::string> up;
  for (const NodeSituation& node : situation.nodes) {
    if (node.zone.empty() || node.lost || node.cut_off) continue;
    if (node.silent_for)
      down[node.zone].push_back(node.name);
    else
      up.insert(node.zone);
  }
  for (const auto& [zone, nodes] : down)
    if (nodes.size() > 1 && !up.contains(zone))
      found.push_back({Severity::warning, "zone_down",
                       "all of zone " + zone + " is down (" + name_list(nodes) +
                           "): restore its power or network, and restart no other node until then",
                       "ouro cluster status"});
}

}  // namespace

std::vector<Advice> outage_advice(const Situation& situation) {
  std::vector<Advice> found;
  add_zone_advice(situation, found);
  for (std::vector<cluster::AutoRefusal> left = situation.refusals; !left.empty();) {
    const cluster::AutoRefusal first = left.front();
    const auto is_alike = [&first](const cluster::AutoRefusal& other) {
      return other.action == first.action && other.detail == first.detail &&
             other.command == first.command;
    };
    std::vector<std::string> nodes;
    for (const cluster::AutoRefusal& refusal : left)
      if (is_alike(refusal)) nodes.push_back(refusal.node);
    std::erase_if(left, is_alike);
    found.push_back({Severity::warning, "autopilot_refusal", refusal_text(first, name_list(nodes)),
                     first.command});
  }
  return found;
}

}  // namespace ouro::api
