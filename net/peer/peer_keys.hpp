// Which node may use which TLS key. Pure.
#pragma once

#include "base/result.hpp"
#include "runtime/peers.hpp"

#include <algorithm>
#include <string>

namespace ouro::net {

/// Error denied if `key` is known to belong to a node other than `claimed`. A stranger, NodeId{0},
/// may use any key that is not banned. A removed node may keep using its key under its own id: the
/// list of members ends that, once the node has had time to learn of its removal.
inline Status check_peer_key(const PeerKeys& keys, const std::string& key, NodeId claimed) {
  const auto known = keys.find(key);
  if (known == keys.end()) return {};
  const PeerKeyOwner& owner = known->second;
  if (claimed == NodeId{0} ? !owner.banned : claimed == owner.node) return {};
  if (std::ranges::count(owner.predecessors, claimed) > 0) return {};
  if (owner.successors_from != NodeId{0} && claimed >= owner.successors_from) return {};
  return Error{ErrorCode::denied,
               "the TLS key belongs to node " + std::to_string(to_integer(owner.node)) +
                   (owner.banned ? ", which was removed from the cluster or declared lost: to "
                                   "bring the machine back, give it a new key (ouro security "
                                   "node), an empty --data-dir and --join"
                                 : ": each node needs its own key (ouro security node)")};
}

}  // namespace ouro::net
