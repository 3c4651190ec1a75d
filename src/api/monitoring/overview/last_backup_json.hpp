// The records of the last backup and of the follower, as /v1/backup and /v1/overview show them.
#pragma once

#include "api/http/json_parts.hpp"
#include "api/http/text.hpp"
#include "cluster/state/follower.hpp"

#include <chrono>

namespace ouro::api {

/// The time since the backup finished; zero if another node's clock dated it after `now`.
inline std::chrono::seconds backup_age(const cluster::BackupRecord& backup, WallTime now) {
  return cluster::seconds_since(backup.finished_us, now);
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

inline Json follower_json(const cluster::FollowerRecord& follower, WallTime now) {
  Json buckets = Json::array();
  for (const auto& [name, bucket] : follower.buckets) {
    Json& item = buckets.emplace_back(
        Json{{"name", name},
             {"generation", bucket.generation},
             {"lag_seconds", cluster::seconds_since(bucket.latest_us, now).count()}});
    if (bucket.earliest_us == 0) continue;
    item["earliest"] = rfc3339(bucket.earliest_us);
    item["latest"] = rfc3339(bucket.latest_us);
    item["latest_us"] = bucket.latest_us;
  }
  return {{"destination", follower.destination},
          {"reported", rfc3339(follower.reported_us)},
          {"lag_seconds", cluster::follower_lag(follower, now).count()},
          {"buckets", buckets}};
}

}  // namespace ouro::api
