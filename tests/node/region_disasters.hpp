// Phases of the random runs in which operators act on a cut or a lost region.
#pragma once

#include "tests/node/check_log.hpp"
#include "tests/node/region_stage.hpp"

#include <set>
#include <string>
#include <vector>

namespace ouro::node {

/// Each phase begins with a healthy cluster, and reports to the log. Borrows its arguments.
class RegionDisasters {
 public:
  RegionDisasters(RegionStage& stage, Random& random, CheckLog& log)
      : stage_(stage), random_(random), log_(log) {}

  /// Cuts one region off, replaces all nodes of another, and restores the link.
  void replace_region_during_cut();
  /// Creates a bucket while a region that is cut off writes to it, and deletes keys around the
  /// time at which the link returns. The defaults are changed to include all regions.
  void create_bucket_during_cut();
  /// Declares the nodes of `region` lost while they run behind a cut. They may do the same to the
  /// others. Then the link returns and a node restarts. The caller stops the region afterwards.
  void split(const std::string& region);
  /// Removes `region` after a power loss, and recovers the strong bucket if necessary.
  void lose_shard_replicas(const std::string& region, const std::string& bucket);

  /// The names that a run of many seeds must have counted.
  static std::vector<std::string> checks();

 private:
  using Machines = std::vector<NodeId>;

  /// The serving machines that are in `region`, or that are not.
  Machines side(const std::string& region, bool inside);
  std::set<NodeId> ids_of(const Machines& machines);
  NodeId any_of(const Machines& machines) { return machines[random_.below(machines.size())]; }
  bool spread_defaults();
  /// Repeats a request on random machines until it is acknowledged.
  bool acknowledged(const Machines& machines, const std::string& method, const std::string& target,
                    const std::string& body = "");
  /// Returns false if a delete is never acknowledged.
  bool delete_around_healing(const Machines& near, const Machines& far, bool strong);
  bool declare_lost(NodeId at, const std::set<NodeId>& nodes);
  /// Commits what is staged, waits for the end of the change, and stops the removed nodes.
  bool run_change(NodeId at);

  RegionStage& stage_;
  SimCluster& cluster_ = stage_.world;
  Random& random_;
  CheckLog& log_;
};

}  // namespace ouro::node
