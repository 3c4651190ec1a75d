// Does this node live, and should clients be sent to it?
//
// Pure. After Kubernetes' probes, and etcd's hard-won lesson: liveness looks at the process alone,
// for restarting a healthy node because its peers are down makes an outage worse; readiness looks
// at this node alone, for where a partition makes every node unready the outage is total.
#pragma once

#include <string>
#include <vector>

namespace ouro::api {

/// One thing that was looked at.
struct HealthCheck {
  std::string name;
  std::string problem;       ///< A sentence; empty: it is well.
  std::string warning = {};  ///< Reported, but the check passes.
};

/// What is known of the node at this moment.
struct HealthSigns {
  std::vector<double>
      silent_loops;             ///< For each event loop, seconds since it last came to its timer.
  bool knows_cluster = false;   ///< It has the members and the ring, however old.
  std::string storage_problem;  ///< Why the engine takes no writes; empty: it does.
  std::string retreat;          ///< Why it wants no new clients; empty: it does.
  std::string storage_warning = {};  ///< Corruption that is not repaired yet.
  bool ready_when_full = false;      ///< The storage problem is a full disk that other nodes share.
};

std::vector<HealthCheck> liveness_checks(const HealthSigns& signs);
std::vector<HealthCheck> readiness_checks(const HealthSigns& signs);

/// "[+]storage ok" lines and the verdict, as Kubernetes' own components show them.
std::string health_text(const std::vector<HealthCheck>& checks);
bool is_well(const std::vector<HealthCheck>& checks);

}  // namespace ouro::api
