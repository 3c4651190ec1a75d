// The cluster as one node describes it in /v1/ring.
#pragma once

#include "client/endpoint.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::sdk {

inline constexpr const char* topology_path = "/v1/ring";
/// For a proxy that blocks that path. It names no bucket, but a node checks Ouro-Cluster first.
inline constexpr const char* cluster_probe_path = "/v1/kv/";

struct ClusterMember {
  client::Endpoint node{};
  std::string name{};
  std::string region{};
  bool reachable = true;
  bool owns_data = true;
};

struct Topology {
  std::string cluster{};  ///< Its id, as in the header Ouro-Cluster.
  std::vector<ClusterMember> members{};
  client::Endpoint source{};  ///< The address that responded; it may be a load balancer's.
  std::string region{};       ///< Of the node that responded. Empty if it is not known.
  bool read_only = false;     ///< That node rejects writes.
  bool may_route = false;     ///< The client may read routing tables.

  bool has_regions() const {
    return std::ranges::any_of(members, [this](const ClusterMember& each) {
      return each.region != members.front().region;
    });
  }
  /// Null unless a member advertises this address.
  const ClusterMember* member_at(const client::Endpoint& node) const {
    for (const ClusterMember& each : members)
      if (each.node.url() == node.url()) return &each;
    return nullptr;
  }
};

}  // namespace ouro::sdk
