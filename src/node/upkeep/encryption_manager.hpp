// Reports a node's encryption at rest, reloads its master keys, and rewrites outdated files.
#pragma once

#include "api/monitoring/documents/encryption_json.hpp"
#include "node/storage.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

struct NodeFile;

/// For use on its loop only. Borrows `loop` and `storage`.
class EncryptionManager final : public Worker {
 public:
  EncryptionManager(Loop& loop, const Storage& storage, const NodeConfig& config);

  void start() override;
  /// Waits for the file that is being rewritten, and for reloads.
  Task<void> close() override;

  /// As of the latest scan of the directory.
  const api::EncryptionStatus& status() const { return status_; }
  /// `listener` gets api::is_fully_encrypted() after every scan and reload.
  void on_status(std::function<void(bool)> listener) { listener_ = std::move(listener); }
  /// Scans the directory again. If it has many files, only starts the scan. False if the disk is
  /// too slow for a status request.
  Task<bool> refresh();

  /// Loads the master keys again. After an error the node keeps its keys.
  Task<Status> reload_keys();
  /// Reloads the keys and rewrites every file that is not under the active key, in the background.
  /// A rewrite that is running is followed by another.
  void start_rewrite();

 private:
  Task<WorkerStep> step() override;
  Task<void> scan_on_request(std::shared_ptr<bool> ended);
  Duration scan_interval() const;
  /// Updates the status, and returns the files that are not under the active key.
  Task<Result<std::vector<NodeFile>>> scan();
  Task<Status> rewrite_all();
  Task<Status> rewrite_each(std::vector<NodeFile> files);

  Loop& loop_;
  const Storage& storage_;
  const std::string directory_;
  const MasterKeyLoader load_keys_;
  api::EncryptionStatus status_;
  std::function<void(bool)> listener_;
  std::size_t files_scanned_ = 0;
  unsigned requests_ = 0;           // refreshes and reloads in progress
  bool rewrite_requested_ = false;  // since the running one began
};

}  // namespace ouro::node
