// Lasting faults of single links, drawn at random. Each function returns a description for a log.
#pragma once

#include "sim/network.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace ouro::sim {

constexpr Duration added_round_trip_max = std::chrono::milliseconds(300);

/// Gives each pair of nodes a round trip, until Network::heal(). Either each pair draws its own, or
/// each pair of zones does and links within a zone stay fast. A node's zone is its number modulo 3.
std::string add_random_delays(Network& network, const std::vector<NodeId>& nodes, Random& random);

/// Breaks the link between two of at least two nodes for `time`: for all packets, for the packets
/// of one direction, or for the connections that one of the two dials.
std::string break_random_link(Network& network, const std::vector<NodeId>& nodes, Random& random,
                              Duration time);

}  // namespace ouro::sim
