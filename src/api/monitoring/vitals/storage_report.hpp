// What is wrong with a node's storage, for /readyz, the metrics and `ouro doctor`.
#pragma once

#include "api/monitoring/documents/encryption_json.hpp"

#include <string>

namespace ouro::api {

struct StorageIssue {
  std::string text = {};  ///< Names the cause; empty if there is no issue.
  std::string remedy = {};

  bool operator==(const StorageIssue&) const = default;
};

struct StorageReport {
  StorageIssue writes = {};      ///< Why the node rejects writes. It is not ready meanwhile.
  StorageIssue corruption = {};  ///< Not repaired yet. The node keeps serving its other data.
  double rebuilding = 0;         ///< The share of the ring that is being rebuilt, 0 to 1.
  EncryptionStatus encryption = {};
};

}  // namespace ouro::api
