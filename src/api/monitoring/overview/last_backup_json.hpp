// The record of the last successful backup, as /v1/backup and /v1/overview show it.
#pragma once

#include "api/http/json_parts.hpp"
#include "api/http/text.hpp"
#include "cluster/state/state.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::api {

/// The time since the backup finished; zero if another node's clock dated it after `now`.
inline std::chrono::seconds backup_age(const cluster::BackupRecord& backup, WallTime now) {
  return std::chrono::seconds((now - std::min(now, backup.finished_us)) / 1'000'000);
}

inline Json last_backup_json(const cluster::BackupRecord& backup, WallTime now) {
  return {{"id", backup.id},
          {"destination", backup.destination},
          {"started", rfc3339(backup.started_us)},
          {"finished", rfc3339(backup.finished_us)},
          {"age_seconds", backup_age(backup, now).count()},
          {"keys", backup.keys},
          {"bytes", backup.bytes}};
}

}  // namespace ouro::api
