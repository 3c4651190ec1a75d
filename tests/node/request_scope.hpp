// The scope and origin of a simulated client's request, and which requests' quorums intersect.
#pragma once

#include "base/node_id.hpp"
#include "base/random.hpp"
#include "cluster/state/regions.hpp"
#include "kv/request.hpp"

#include <optional>
#include <string>

namespace ouro::node {

class SimCluster;

struct RequestScope {
  std::optional<cluster::Scope> scope{};  ///< Absent in a cluster without regions.
  std::string origin{};                   ///< The region of the node that received the request.

  /// Whether a majority in this scope has a replica in common with every majority in the other.
  [[nodiscard]] bool intersects(const RequestScope& other) const {
    const auto is_everywhere = [](const RequestScope& request) {
      return request.scope.value_or(cluster::Scope::each) == cluster::Scope::each;
    };
    return is_everywhere(*this) || is_everywhere(other) || counts_like(other);
  }
  /// Whether both count their quorums in the same preference lists.
  [[nodiscard]] bool counts_like(const RequestScope& other) const {
    return scope == other.scope && (scope != cluster::Scope::local || origin == other.origin);
  }

  /// Whether the response shows a majority of the primaries in each list of the scope. With `each`
  /// it has only totals, so the request must have asked for a majority or more.
  [[nodiscard]] bool had_majority(const kv::Written& written) const {
    return is_majority(written.primaries, written.acknowledged, written.replicas);
  }
  [[nodiscard]] bool had_majority(const kv::Found& found) const {
    return is_majority(found.primaries, found.answered, found.replicas);
  }

  /// For messages: " local in eu", or nothing.
  [[nodiscard]] std::string text() const {
    return scope ? " " + std::string(name(*scope)) + " in " + origin : "";
  }

 private:
  [[nodiscard]] bool is_majority(unsigned primaries, unsigned votes, unsigned replicas) const {
    return 2 * primaries > replicas && (scope != cluster::Scope::each || primaries == votes);
  }
};

/// For a request through the machine `at`. Draws nothing in a cluster without regions.
RequestScope draw_scope(const SimCluster& cluster, NodeId at, Random& random);

/// The quorums of a request, as the API parses them.
struct RequestQuorums {
  std::optional<unsigned> r{}, w{}, pr{}, pw{};
  bool strict = false;  ///< What the client asked for, whatever the API has made of it.
};

/// For a request with `consistency=strict`, or without a level, through the machine `at`, which
/// must serve.
RequestQuorums parse_quorums(SimCluster& cluster, NodeId at, const std::string& bucket, bool strict,
                             const RequestScope& scope);

}  // namespace ouro::node
