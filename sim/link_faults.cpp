#include "sim/link_faults.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

namespace ouro::sim {

std::string add_random_delays(Network& network, const std::vector<NodeId>& nodes, Random& random) {
  constexpr std::uint64_t regional_ms = 80;
  constexpr std::uint64_t global_ms = added_round_trip_max / std::chrono::milliseconds(1);
  const bool by_zone = random.one_in(2);
  const std::uint64_t most_ms = random.one_in(2) ? regional_ms : global_ms;
  const auto site_of = [by_zone](NodeId node) -> std::uint64_t {
    return by_zone ? to_integer(node) % 3 : to_integer(node);
  };
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> between_sites;
  std::string text = by_zone ? "by zone, round trips in ms:" : "by pair, round trips in ms:";
  for (const NodeId a : nodes)
    for (const NodeId b : nodes) {
      const std::uint64_t one = site_of(a), other = site_of(b);
      if (a >= b || one == other) continue;
      std::uint64_t& ms = between_sites[std::minmax(one, other)];
      if (ms == 0) ms = 1 + random.below(most_ms);
      network.set_round_trip(a, b, std::chrono::milliseconds(ms));
      text += " " + std::to_string(to_integer(a)) + "-" + std::to_string(to_integer(b)) + "=" +
              std::to_string(ms);
    }
  return text;
}

std::string break_random_link(Network& network, const std::vector<NodeId>& nodes, Random& random,
                              Duration time) {
  check(nodes.size() >= 2);
  const std::size_t first = random.below(nodes.size());
  const NodeId from = nodes[first];
  const NodeId to = nodes[(first + 1 + random.below(nodes.size() - 1)) % nodes.size()];
  const std::string one = std::to_string(to_integer(from)), other = std::to_string(to_integer(to));
  if (random.one_in(3)) {
    network.filter(from, to, time);
    return "connections that " + one + " dials to " + other;
  }
  network.clog(from, to, time);
  if (random.one_in(2)) return "packets from " + one + " to " + other;
  network.clog(to, from, time);
  return "packets between " + one + " and " + other;
}

}  // namespace ouro::sim
