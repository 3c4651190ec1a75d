#include "node/upkeep/storage_supervisor.hpp"

#include "engine/maintenance.hpp"
#include "node/control.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"
#include "runtime/reply.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration supervisor_tick = std::chrono::seconds(1);

api::StorageIssue write_issue(const engine::Health& health, const std::string& failure_remedy) {
  if (!health.cause) return {};
  const std::string& cause = health.cause->message;
  if (health.writes == engine::WriteState::failed)
    return {"storage failed: " + cause,
            failure_remedy.empty() ? "check the disk and restart the node" : failure_remedy};
  if (health.writes == engine::WriteState::disk_full)
    return {cause,
            "free or add disk space, or lower memtable_mib to shrink this reserve; deletes and "
            "bucket drops work while a quarter of it is free; writes resume automatically"};
  if (health.cause->code == ErrorCode::no_space)
    return {"the disk is full: " + cause, "free or add disk space; writes resume automatically"};
  return {"out of file descriptors: " + cause,
          "close idle connections or raise the limit on open files; writes resume automatically"};
}

api::StorageIssue stall_issue() {
  return {"the disk hangs: no write has completed for " +
              std::to_string(StallDetector::stalled_looks_min) + " s or more",
          "check the disk or volume, and stop the node if it stays blocked; writes resume "
          "automatically"};
}

// The metadata is in memory and is read from disk only at start-up.
api::StorageIssue metadata_issue(const engine::Health& meta) {
  if (meta.damaged.empty()) return {};
  return {meta.damaged.front().path + " is corrupt; the node runs on its metadata in memory",
          "check the disk; the next start fetches the metadata from the other members, if there "
          "are any"};
}

void log_change(const api::StorageIssue& before, const api::StorageIssue& now, const char* began,
                const char* ended) {
  if (now == before) return;
  if (now.text.empty())
    spdlog::info("msg={:?}", ended);
  else
    spdlog::error("msg={:?} cause={:?} remedy={:?}", began, now.text, now.remedy);
}

}  // namespace

StorageSupervisor::StorageSupervisor(Loop& loop, const Storage& storage, const NodeConfig& config,
                                     std::function<Task<bool>()> trim_logs)
    : Worker("storage_supervisor", loop),
      loop_(loop),
      storage_(storage),
      directory_(config.directory),
      repair_waits_(config.repair_waits),
      // The engine limits the memtable to an eighth of its memory.
      reclaimer_({.db = *storage.data,
                  .lane = *storage.upkeep_lane,
                  .loop = loop,
                  .memtable_bytes = std::min(config.memtable_bytes, config.memory_bytes / 8),
                  .trim_logs = std::move(trim_logs)}),
      encryption_(loop, storage, config) {
  api::StorageReport first;
  first.encryption = encryption_.status();
  report_.publish(std::make_shared<const api::StorageReport>(std::move(first)));
}

void StorageSupervisor::monitor(Control& control, NodeId self, std::function<void(Error)> exit,
                                std::function<bool()> is_cut_off) {
  const auto is_incomplete = [this] { return !serving_ || (repair_ && repair_->rebuilding() > 0); };
  monitor_.emplace(DiskMonitor::Parts{loop_, storage_, control, self, directory_, is_incomplete,
                                      [this] { return serving_ && !is_refilling(); },
                                      std::move(exit), [this] { publish(); },
                                      std::move(is_cut_off)});
  monitor_->start();
  encryption_.on_status([&control](bool encrypted) { control.set_encrypted(encrypted); });
}

Task<Status> StorageSupervisor::load(kv::RepairedNode node, kv::RebuildGate& gate,
                                     kv::IndexBuilder& indexes, std::uint64_t instance) {
  repair_.emplace(
      loop_,
      kv::RangeRebuild::Parts{std::move(node), gate, loop_.peers(), *storage_.upkeep_lane, indexes},
      instance);
  const Status loaded = co_await repair_->load(repair_waits_);
  publish();
  co_return loaded;
}

void StorageSupervisor::start_upkeep() {
  serving_ = true;
  reclaimer_.start();
  encryption_.start();
  repair_->start();
}

void StorageSupervisor::provide(api::NodeDocuments& documents) {
  documents.provide("compact", [this](const api::DocumentRequest&) {
    return on_executor(loop_.executor(), compaction_status(true));
  });
  documents.provide("compaction", [this](const api::DocumentRequest&) {
    return on_executor(loop_.executor(), compaction_status(false));
  });
  documents.provide("encryption", [this](const api::DocumentRequest&) {
    return on_executor(loop_.executor(), encryption_status(false));
  });
  documents.provide("rewrite", [this](const api::DocumentRequest&) {
    return on_executor(loop_.executor(), encryption_status(true));
  });
}

Task<Status> StorageSupervisor::reload_keys() {
  return on_executor(loop_.executor(), encryption_.reload_keys());
}

Task<std::string> StorageSupervisor::encryption_status(bool rewrite) {
  if (rewrite) {
    encryption_.start_rewrite();
  } else {
    const bool current = co_await encryption_.refresh();
    if (!current) co_return api::stale_encryption_json(encryption_.status());
  }
  co_return api::encryption_json(encryption_.status());
}

Task<std::string> StorageSupervisor::compaction_status(bool start) {
  const std::vector<engine::Db*> databases = storage_.databases();
  if (start) {
    const bool skips = storage_.has_strong_directory() && storage_.database("strong") == nullptr;
    reclaimer_.compact(
        databases,
        skips ? "the database of strong buckets is not open and was skipped; see `ouro doctor`"
              : "");
  }
  std::uint64_t table_bytes = 0;
  for (const engine::Db* const db : databases) table_bytes += db->stats().table_bytes;
  co_return api::compaction_json(reclaimer_.status(), table_bytes);
}

void StorageSupervisor::retire() {
  if (monitor_) monitor_->retire();
  engine::maintenance(*storage_.data).stop_resuming();
}

Task<void> StorageSupervisor::close() {
  stop();
  if (repair_) co_await repair_->close();
  co_await encryption_.close();
  co_await reclaimer_.close();
  co_await Worker::close();
  if (monitor_) co_await monitor_->close();
}

// On the scrub's lane, whose jobs are short: the upkeep lane may be waiting for a long compaction.
Task<WorkerStep> StorageSupervisor::step() {
  publish();  // first, so that even a short suspension is logged
  Status all;
  const std::vector<engine::Db*> databases = storage_.databases();
  for (engine::Db* const db : databases) {
    auto work = [db] { return engine::maintenance(*db).resume(); };
    auto resuming = on_lane<void>(*storage_.scrub_lane, work);
    const Status resumed = co_await std::move(resuming);
    if (!resumed) all = resumed;
  }
  publish();
  co_return WorkerStep::of(all, supervisor_tick);
}

void StorageSupervisor::publish() {
  const engine::Health meta = engine::maintenance(*storage_.meta).health();
  const engine::Health worst = worst_write_health(storage_);
  api::StorageReport now;
  now.writes = write_issue(worst, monitor_ ? monitor_->check_failure() : std::string());
  if (now.writes.text.empty() && monitor_ && monitor_->stalled()) now.writes = stall_issue();
  if (repair_) {
    now.corruption = repair_->issue();
    now.rebuilding = repair_->rebuilding();
  }
  if (now.corruption.text.empty()) now.corruption = metadata_issue(meta);
  now.encryption = encryption_.status();
  const api::StorageReport before = report();
  log_change(before.writes, now.writes, "storage rejects writes", "storage accepts writes again");
  log_change(before.corruption, now.corruption, "stored data is corrupt", "corruption repaired");
  report_.publish(std::make_shared<const api::StorageReport>(std::move(now)));
}

}  // namespace ouro::node
