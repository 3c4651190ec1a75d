#include "backup/operations/cluster_time.hpp"

#include "runtime/time_text.hpp"

#include <fmt/format.h>

namespace ouro::backup {

Result<ClusterInfo> info_with_settled_time(Cluster& cluster, Environment& environment) {
  constexpr int waits_max = 10;
  for (int waits = 0; !environment.interrupted(); ++waits) {
    Result<ClusterInfo> info = with_retries(environment, [&] { return cluster.info(); });
    if (!info || info->time_state != TimeState::stepped) return info;
    if (waits == waits_max)
      return Error{ErrorCode::busy,
                   fmt::format("the cluster's time has jumped to {}, so keys with a TTL could be "
                               "lost; nothing was changed. Correct the clocks, or wait two minutes "
                               "if that time is right",
                               rfc3339(info->time))};
    if (waits == 0) environment.notify("waiting, because the cluster's time has jumped");
    environment.wait(std::chrono::seconds(1));
  }
  return interruption();
}

Error time_is_ahead(const ClusterInfo& cluster, WallTime now) {
  return {ErrorCode::busy,
          fmt::format("the cluster's time is {}, but this machine's is {}, so keys with a TTL "
                      "could be lost; nothing was changed. Correct the clocks, or wait until the "
                      "cluster has run for three minutes if its time is right",
                      rfc3339(cluster.time), rfc3339(now))};
}

}  // namespace ouro::backup
