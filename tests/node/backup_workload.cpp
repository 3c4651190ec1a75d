#include "tests/node/backup_workload.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <exception>
#include <utility>

namespace ouro::node {
namespace {

/// The bucket of Workload, whose properties the simulated operator changes.
constexpr const char* backed_up_bucket = "test";
constexpr const char* backup_key_prefix = "backup/";
constexpr Duration backup_write_timeout = std::chrono::seconds(2);
constexpr Duration backup_read_timeout = std::chrono::seconds(8);

}  // namespace

BackupWorkload::BackupWorkload(SimCluster& cluster, std::uint64_t seed, Duration time)
    : cluster_(cluster), random_(seed), end_(cluster.clock().now() + time) {
  const auto ended = [this](const std::exception_ptr& escaped) {
    check(escaped == nullptr);
    --clients_;
  };
  asio::co_spawn(cluster_.scheduler().get_executor(), write_keys(), ended);
  asio::co_spawn(cluster_.scheduler().get_executor(), take_backups(), ended);
}

std::vector<std::string> BackupWorkload::finish() {
  check(cluster_.scheduler().run_until([this] { return clients_ == 0; }, std::chrono::minutes(2)));
  return wrong_;
}

std::optional<NodeId> BackupWorkload::some_node() {
  const std::vector<NodeId> serving = cluster_.serving();
  if (serving.empty()) return std::nullopt;
  return serving[random_.below(serving.size())];
}

Task<void> BackupWorkload::pause(std::uint64_t milliseconds_max) {
  const std::chrono::milliseconds time(1 + random_.below(milliseconds_max));
  co_await sleep_until(cluster_.clock(), cluster_.clock().now() + time);
}

Task<void> BackupWorkload::write_keys() {
  for (unsigned count = 0; cluster_.clock().now() < end_; ++count) {
    co_await write_key(backup_key_prefix + std::to_string(count));
    co_await pause(500);
  }
}

Task<void> BackupWorkload::write_key(std::string key) {
  const kv::KeyName name{backed_up_bucket, key};
  std::optional<NodeId> at = some_node();
  if (!at) co_return;
  const auto put = co_await cluster_.put(*at, name, key, std::nullopt, backup_write_timeout);
  if (!put || !*put) co_return;
  latest_[key] = {false, **put};
  at = some_node();
  if (!at || !random_.one_in(3)) co_return;
  latest_[key] = {true};
  const auto removed = co_await cluster_.remove(*at, name, (*put)->context, backup_write_timeout);
  if (removed && *removed) latest_[key].acknowledged = **removed;
}

Task<void> BackupWorkload::take_backups() {
  while (cluster_.clock().now() < end_) {
    co_await pause(4000);
    const std::map<std::string, Operation> before = latest_;
    const std::optional<Backup> backup = co_await read_backup();
    if (backup) judge(before, *backup);
  }
}

Task<std::optional<BackupWorkload::Backup>> BackupWorkload::read_backup() {
  std::optional<NodeId> at = some_node();
  if (!at) co_return std::nullopt;
  kv::RangeRead request;
  request.bucket = backed_up_bucket;
  request.generation = cluster_.node(*at).metadata().view()->bucket(request.bucket).generation;
  request.limit = 10 + random_.below(100);
  Backup backup;
  for (int failures = 0; at && failures < 4; at = some_node()) {
    const auto page = co_await cluster_.read_range(*at, request, backup_read_timeout);
    if (page && *page) {
      add_page(**page, backup);
      request.cursor = (*page)->cursor;
      if (request.cursor.empty()) co_return backup;
    } else {
      ++failures;
    }
    co_await pause(300);
  }
  co_return std::nullopt;
}

void BackupWorkload::add_page(const RecordPage& page, Backup& backup) {
  backup.missed.insert(page.missed.begin(), page.missed.end());
  RecordIterator each(page.records);
  while (each.next()) {
    const BackupRecord& record = each.record();
    const std::string key(record.key);
    if (!backup.keys.insert(key).second) wrong_.push_back(key + " is twice in a backup");
    if (!key.starts_with(backup_key_prefix)) continue;
    for (const RecordValue& value : record.values)
      if (value.bytes != key) wrong_.push_back(key + " has another value in a backup");
  }
  if (!each.status()) wrong_.emplace_back("a page of a backup does not decode");
}

void BackupWorkload::judge(const std::map<std::string, Operation>& before, const Backup& backup) {
  for (const auto& [key, operation] : before) {
    if (!operation.acknowledged || latest_.at(key).removes != operation.removes) continue;
    const kv::Written& written = *operation.acknowledged;
    if (written.acknowledged <= backup.missed.size()) continue;
    ++checked_;
    if (backup.keys.contains(key) != operation.removes) continue;
    wrong_.push_back(key + (operation.removes ? " was deleted and is in" : " is missing from") +
                     " a backup that missed " + std::to_string(backup.missed.size()) +
                     " nodes and ended at " + std::to_string(cluster_.clock().wall() / 1000) +
                     "; " + std::to_string(written.acknowledged) + " nodes, " +
                     std::to_string(written.primaries) + " of them primaries, acknowledged it in " +
                     "epoch " + std::to_string(written.epoch));
  }
}

}  // namespace ouro::node
