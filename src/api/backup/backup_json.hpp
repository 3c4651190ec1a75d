// The JSON documents of /v1/backup.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"
#include "cluster/state/tables.hpp"
#include "kv/backup/backup_source.hpp"
#include "runtime/time_state.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

std::string backup_info_json(const cluster::State& state, const cluster::View& view, WallTime now,
                             TimeState time_state, const std::function<bool(NodeId)>& reachable);

std::string bucket_names_json(const kv::BucketNames& page);

struct BucketContents {
  std::optional<bool> empty{};
  std::optional<std::uint64_t> bytes{};
  std::vector<std::string> absent_writers{};
};
/// "properties" has only what a PUT can set.
std::string backup_bucket_json(const cluster::State& state, const std::string& name,
                               std::uint64_t generation, const BucketContents& contents);

/// {"above":N}. Problem: bad_body.
Checked<std::uint64_t> parse_era_request(std::string_view body);

/// One bucket in the body of POST /v1/backup/check.
struct RestoreStep {
  std::string bucket;
  bool drop = false;
  std::string properties;  ///< JSON.
};
/// Problem: bad_body.
Checked<std::vector<RestoreStep>> parse_restore_steps(std::string_view body);
/// The response to that request. `bucket`: the one that failed, if any.
std::string restore_check_json(const Status& possible, const std::string& bucket);

/// The body of PUT /v1/backup/restores/{id}, without the id. Problem: bad_body.
Checked<cluster::BeginRestore> parse_restore_locks(std::string_view body);

/// The body of PUT /v1/backup/last. Times after `now` become `now`. Problem: bad_body.
Checked<cluster::BackupRecord> parse_last_backup(std::string_view body, WallTime now);

/// The body of PUT /v1/backup/last/follower. Problem: bad_body.
Checked<cluster::FollowerRecord> parse_follower_report(std::string_view body, WallTime now);

/// The response to POST /v1/backup/records/{bucket}. `records` does not count the expired ones.
std::string restored_json(std::size_t records, const UnwrittenKeys& unwritten, bool only_missing);

struct TableRestoreStep {
  cluster::TableDefinition table{};
  bool loaded = false;  ///< Its items are written.
};
/// The table gets the name `name`.
Checked<TableRestoreStep> parse_table_restore(std::string_view body, const std::string& name);

}  // namespace ouro::api
