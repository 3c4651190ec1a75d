// Keeps a node's databases writable, compact and intact, and reports when they are not.
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "api/monitoring/vitals/storage_report.hpp"
#include "base/published.hpp"
#include "kv/rebuild/refill.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "node/storage.hpp"
#include "node/upkeep/corruption_repair.hpp"
#include "node/upkeep/disk_monitor.hpp"
#include "node/upkeep/encryption_manager.hpp"
#include "node/upkeep/space_reclaimer.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node {

/// For use on the control loop, unless noted. Borrows what it is given. Its steps resume suspended
/// writes, so start it before the first asynchronous commit.
class StorageSupervisor final : public Worker {
 public:
  /// `trim_logs` is for the SpaceReclaimer, and is not called before start_upkeep().
  StorageSupervisor(Loop& loop, const Storage& storage, const NodeConfig& config,
                    std::function<Task<bool>()> trim_logs);

  /// Starts a DiskMonitor, and reports the encryption to `control`. Call once that has begun.
  void monitor(Control& control, NodeId self, std::function<void(Error)> exit,
               std::function<bool()> is_cut_off);
  /// See DiskMonitor::faults(). Call after monitor().
  std::vector<api::NodeFault> faults() const { return monitor_->faults(); }
  /// See kv::RangeRebuild::load().
  Task<Status> load(kv::RepairedNode node, kv::RebuildGate& gate, kv::IndexBuilder& indexes,
                    std::uint64_t instance);
  /// Whether the node is rebuilding all its arcs after a repair of its database.
  bool is_refilling() const { return repair_ && repair_->is_refilling(); }
  /// Begins to reclaim space and to repair corruption. Call once the node answers its peers.
  void start_upkeep();
  /// Serves the documents "compact", "compaction", "encryption" and "rewrite".
  void provide(api::NodeDocuments& documents);
  /// See Node::reload_keys(). Any loop.
  Task<Status> reload_keys();

  /// The node is shutting down: writes that wait for a full disk fail instead.
  void retire();
  Task<void> close() override;

  /// At most a second old. Any thread.
  api::StorageReport report() const { return *report_.share(); }

 private:
  Task<WorkerStep> step() override;
  void publish();
  Task<std::string> compaction_status(bool start);
  Task<std::string> encryption_status(bool rewrite);

  Loop& loop_;
  const Storage& storage_;
  const std::string directory_;
  const std::function<void()> repair_waits_;
  SpaceReclaimer reclaimer_;
  EncryptionManager encryption_;
  std::optional<CorruptionRepair> repair_;
  std::optional<DiskMonitor> monitor_;
  Published<api::StorageReport> report_;
  bool serving_ = false;
};

}  // namespace ouro::node
