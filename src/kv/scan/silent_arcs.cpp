#include "kv/scan/silent_arcs.hpp"

#include "kv/model/read_scope.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

namespace ouro::kv {
namespace {

constexpr std::size_t named = 8;

/// "3, 17 and 20"; of more than `named` the first of them, and how many there are besides.
template <class Items, class Name>
std::string listed(const Items& items, const Name& name) {
  std::string text;
  std::size_t told = 0;
  for (const auto& item : items) {
    const bool last = told + 1 == items.size();
    if (told > 0) text += last || told == named ? " and " : ", ";
    if (told == named && !last) return text + std::to_string(items.size() - told) + " more";
    text += name(item);
    ++told;
  }
  return text;
}

}  // namespace

std::string silent_arcs(const cluster::View& view,
                        const std::function<ScanQuorums(ring::Arc)>& quorums,
                        const std::function<bool(NodeId)>& answers) {
  std::set<ring::Arc> arcs;
  std::set<NodeId> silent;
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
    for (const auto& [owners, needed] : quorums(arc)) {
      const auto there = static_cast<std::size_t>(std::ranges::count_if(owners, answers));
      if (there >= needed) continue;
      arcs.insert(arc);
      std::ranges::copy_if(owners, std::inserter(silent, silent.end()),
                           [&](NodeId node) { return !answers(node); });
    }
  }
  const std::vector<NodeId> nodes(silent.begin(), silent.end());
  const std::string where = regions_prefix(view, nodes);
  const auto number = [](ring::Arc arc) { return std::to_string(arc); };
  const auto title = [&view](NodeId node) {
    const cluster::Node* const known = view.node(node);
    return known != nullptr ? known->name : "node " + std::to_string(to_integer(node));
  };
  return where + "too few replicas responded for " + std::to_string(arcs.size()) + " of " +
         std::to_string(view.ring().arc_count()) + " arcs (" + listed(arcs, number) +
         "), so keys may be missing: " + listed(silent, title) + " did not respond";
}

}  // namespace ouro::kv
