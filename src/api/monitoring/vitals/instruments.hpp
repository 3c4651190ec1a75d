// What can a node read off itself, from any of its threads?
#pragma once

#include "api/http/node_fault.hpp"
#include "api/monitoring/overview/replication_cache.hpp"
#include "api/monitoring/vitals/storage_report.hpp"
#include "base/node_id.hpp"
#include "cluster/administration.hpp"
#include "cluster/relay/region_traffic.hpp"
#include "cluster/relay/route.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/flow/statistics.hpp"
#include "kv/repair/region_report.hpp"
#include "runtime/resources.hpp"
#include "runtime/worker_status.hpp"
#include "strong/report.hpp"

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::security {
class AccessControl;
}

namespace ouro::api {

class NodeUsage;

struct WorkerReport {
  std::vector<WorkerStatus> workers;
  Instant now{};
};

/// Never changes once the node serves; all of it outlives whoever reads it.
struct Instruments {
  struct Database {
    std::string name;  ///< "data", "meta" or "strong".
    const engine::Db& db;
  };

  /// `databases`, and that of strong buckets if `report` says that it is open.
  std::vector<Database> all_databases(const strong::Report& report) const {
    std::vector<Database> all = databases;
    if (report.database != nullptr) all.push_back({"strong", *report.database});
    return all;
  }

  NodeId self{};
  std::function<Resources()> resources;  ///< Any thread.
  std::size_t memory_budget = 0;         ///< Bytes, of the data engine.
  const cluster::Metadata& metadata;
  cluster::Administration& administration;
  std::vector<Database> databases{};
  // Of each data loop:
  std::vector<const kv::Statistics*> statistics{};
  std::vector<const std::atomic<Instant>*> pulses{};  ///< When it last came to its timer.
  /// What the node has found wrong with itself. Any thread; may be empty.
  std::function<std::vector<NodeFault>()> faults{};
  bool https = false;  ///< This node serves TLS to clients.
  std::function<StorageReport()> storage = [] { return StorageReport(); };   ///< Any thread.
  std::function<strong::Report()> shards = [] { return strong::Report(); };  ///< Any thread.
  const security::AccessControl* access = nullptr;
  NodeUsage* usage = nullptr;
  const Histogram* read_waits = nullptr;  ///< See ReadPool::waits().
  /// Around this node's broken links. Any thread.
  std::function<std::vector<cluster::Route>()> routes = [] {
    return std::vector<cluster::Route>();
  };
  /// One entry for each other region, sorted by region. Any thread.
  std::function<std::vector<cluster::RegionTraffic>()> region_traffic = [] {
    return std::vector<cluster::RegionTraffic>();
  };
  std::function<kv::RegionLags()> region_lags = [] { return kv::RegionLags(); };  ///< Any thread.
  /// Any thread.
  std::function<kv::RegionBacklog()> region_backlog = [] { return kv::RegionBacklog(); };
  /// How far the clock of each peer that responds is ahead of this node's. Any thread.
  std::function<std::map<NodeId, Duration>()> clock_offsets = [] {
    return std::map<NodeId, Duration>();
  };
  std::function<WorkerReport()> workers = [] { return WorkerReport(); };  ///< Any thread.
  /// Empty unless this node is the metadata leader. Any thread.
  std::function<cluster::AutopilotReport()> autopilot = [] { return cluster::AutopilotReport(); };
  /// Any thread.
  std::function<kv::ArcFindings(Instant)> arc_findings = [](Instant) { return kv::ArcFindings(); };
  std::shared_ptr<ReplicationCache> replication = std::make_shared<ReplicationCache>();
};

}  // namespace ouro::api
