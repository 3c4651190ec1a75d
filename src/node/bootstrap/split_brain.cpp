#include "node/bootstrap/split_brain.hpp"

#include <algorithm>
#include <utility>

namespace ouro::node {
namespace {

constexpr WallTime lost_address_lifetime_us = WallTime{30} * 24 * 3600 * 1'000'000;

using LossIds = std::vector<cluster::LossId>;

LossIds loss_ids(const cluster::State& state) {
  LossIds ids;
  ids.reserve(state.losses.size());
  for (const cluster::Loss& loss : state.losses) ids.push_back(loss.id);
  return ids;
}

/// Whether `history` certainly lacks the last loss of `other`. A full list may have dropped it.
bool lacks_last_loss(const LossIds& history, const LossIds& other) {
  if (other.empty() || std::ranges::count(history, other.back()) > 0) return false;
  return history.size() < cluster::StateLimits::losses ||
         history.front().epoch <= other.back().epoch;
}

bool is_member_address(const cluster::State& state, const Seed& address) {
  return std::ranges::any_of(state.members, [&](const auto& entry) {
    return !entry.second.lost && Seed{entry.second.host, entry.second.peer_port} == address;
  });
}

bool expels_sender(const PeerReport& report) {
  return report.record && report.record->fate != MemberFate::present;
}

bool is_excluded(const cluster::State& state, const PeerReport& report) {
  const cluster::Member* const peer = member(state, report.peer.node);
  if (state.removed.contains(report.peer.node) || (peer != nullptr && peer->lost)) return true;
  // The id alone proves nothing, because both sides assign the same ids to new nodes.
  if (peer != nullptr && Seed{peer->host, peer->peer_port} == address_of(report.peer)) return false;
  if (!lacks_last_loss(report.losses, loss_ids(state))) return false;
  // A peer that is merely behind has a lower epoch, and no record that contradicts this node's.
  return report.epoch >= state.losses.back().id.epoch || expels_sender(report) ||
         (report.record && report.record->has_directory && !report.record->same_directory);
}

}  // namespace

PeerTrust peer_trust(const cluster::State& state, const PeerReport& report) {
  if (!is_excluded(state, report)) return PeerTrust::trusted;
  return expels_sender(report) || lacks_last_loss(loss_ids(state), report.losses)
             ? PeerTrust::second_cluster
             : PeerTrust::excluded;
}

bool trusts_ban(const cluster::State& state, const Seed& address) {
  return state.losses.empty() || is_member_address(state, address);
}

bool joined_lost_side(const cluster::Identity& own, const cluster::State& state,
                      const PeerReport& report) {
  // In one history, a loss that this node has not applied would come after its join.
  return member_with_instance(state, own.instance).has_value() &&
         lacks_last_loss(loss_ids(state), report.losses) &&
         !(report.record && report.record->same_directory);
}

std::vector<Seed> lost_addresses(const cluster::State& state, WallTime now) {
  std::vector<Seed> addresses;
  for (const cluster::Loss& loss : state.losses) {
    if (now > loss.wall_us + lost_address_lifetime_us) continue;
    for (const auto& [node, lost] : loss.nodes)
      if (Seed address{lost.host, lost.peer_port}; !is_member_address(state, address))
        addresses.push_back(std::move(address));
  }
  return addresses;
}

}  // namespace ouro::node
