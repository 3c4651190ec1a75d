#include "node/upkeep/disk_monitor.hpp"

#include "cluster/swim/serving.hpp"
#include "engine/found_corruption.hpp"
#include "node/control.hpp"
#include "node/directory_layout.hpp"
#include "node/upkeep/run_marker.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration disk_monitor_tick = std::chrono::seconds(1);
/// Memtables that are full for a moment are load, not trouble.
constexpr unsigned impaired_looks_min = 5;
constexpr unsigned pressure_of_stall = 1000;
/// Relays are also in use for a few seconds after a restart or a partition.
constexpr unsigned cut_off_looks_min = 10;
constexpr Duration sync_probe_interval = std::chrono::seconds(5);
constexpr std::chrono::milliseconds slow_sync_time{200};
constexpr unsigned slow_syncs_min = 3;
constexpr Duration corruption_report_time = std::chrono::hours(24);

bool is_resource_shortage(const Error& error) {
  return error.code == ErrorCode::no_space || error.code == ErrorCode::busy;
}

// At shutdown a suspension also becomes a failure, but with the code of its cause.
bool has_disk_error(const engine::Health& health) {
  return health.writes == engine::WriteState::failed && health.cause &&
         !is_resource_shortage(*health.cause);
}

}  // namespace

engine::Health worst_write_health(const Storage& storage) {
  engine::Health worst;
  for (const char* const name : database_names) {
    const engine::Db* const db = storage.database(name);
    if (db == nullptr) continue;
    engine::Health health = engine::maintenance(*db).health();
    if (health.writes > worst.writes) worst = std::move(health);
  }
  return worst;
}

DiskMonitor::DiskMonitor(Parts parts)
    : Worker("disk_monitor", parts.loop),
      parts_(std::move(parts)),
      marker_(run_marker_path(parts_.directory)),
      recorded_(parts_.storage.disk->exists(marker_)),
      policy_(parts_.loop.clock().now(), recorded_),
      recorder_("run_marker", parts_.loop, [this] { return record_run(); }) {
  if (!recorded_) return;
  // Only the count is lost if the marker cannot be read.
  const Result<std::string> marker = parts_.storage.disk->read_file(marker_);
  crashes_ = CrashCount::after_crash(marker ? *marker : std::string());
}

void DiskMonitor::start() {
  Worker::start();
  recorder_.start();
}

Task<void> DiskMonitor::close() {
  retired_ = true;
  recorder_.stop();
  co_await Worker::close();
  co_await recorder_.close();
  if (has_disk_error(worst_write_health(parts_.storage))) co_return;
  auto work = [&disk = *parts_.storage.disk, path = marker_] { return disk.remove(path); };
  auto removing = on_lane<void>(*parts_.storage.scrub_lane, std::move(work));
  // A marker that stays only keeps the next run from exiting for a while.
  static_cast<void>(co_await std::move(removing));
}

// Does no I/O, so that a disk that hangs is reported too.
Task<WorkerStep> DiskMonitor::step() {
  check_failure();
  check_stalls();
  check_corruption();
  report_health();
  co_return WorkerStep::idle(disk_monitor_tick);
}

// Rewriting the marker also probes the disk of an idle node. The metadata's lane carries no load
// of clients, and check_stalls() notices if it hangs.
Task<WorkerStep> DiskMonitor::record_run() {
  if (recorded_ && !remedy_.empty()) co_return WorkerStep::idle(sync_probe_interval);
  auto work = [&disk = *parts_.storage.disk, path = marker_, is_new = !recorded_,
               bytes = crashes_.marker()]() -> Status {
    const auto file = disk.create(path);
    if (!file) return file.error();
    // An empty marker counts no crashes, and needs no space.
    if (is_new) return disk.sync_directory(directory_of(path));
    if (Status written = (*file)->append(bytes); !written) return written;
    return (*file)->sync();
  };
  const Instant began = parts_.loop.clock().now();
  auto writing = on_lane<void>(*parts_.storage.meta_lane, std::move(work));
  const Status written = co_await std::move(writing);
  recorded_ = recorded_ || written.has_value();
  slow_syncs_ = parts_.loop.clock().now() - began >= slow_sync_time ? slow_syncs_ + 1 : 0;
  if (!recorded_) co_return WorkerStep::of(written, disk_monitor_tick);
  // A lack of space or of file descriptors has its own report, and costs only the count.
  if (!written && is_resource_shortage(written.error()))
    co_return WorkerStep::idle(sync_probe_interval);
  co_return WorkerStep::of(written, sync_probe_interval);
}

std::vector<api::NodeFault> DiskMonitor::faults() const {
  std::vector<api::NodeFault> found;
  if (crashes_.recent >= CrashCount::repeated)
    found.push_back({.code = "node_crashes",
                     .text = "has crashed or was killed " + std::to_string(crashes_.recent) +
                             " times in a row: look for the cause in its supervisor's log, and "
                             "check its memory limit",
                     .fix = "journalctl -u ouro",
                     .advisory = true});
  if (slow_syncs_ >= slow_syncs_min)
    found.push_back(
        {.code = "slow_syncs",
         .text = "needs more than " + std::to_string(slow_sync_time.count()) +
                 " ms to sync a write: check its disk, and the I/O limits of its volume",
         .fix = "ouro top",
         .advisory = true});
  if (!corrupt_path_.empty() &&
      parts_.loop.clock().now() - corruption_found_ < corruption_report_time)
    found.push_back({.code = "corruption_found",
                     .text = "has found corruption in " + corrupt_path_ +
                             ": check its disk, which may be failing. This is reported for a day, "
                             "or until the node restarts",
                     .fix = "ouro node logs --level warn",
                     .advisory = true});
  return found;
}

// A repair can drop a corrupt file before any worker has seen it in Health::damaged.
void DiskMonitor::check_corruption() {
  for (const char* const name : database_names) {
    const engine::Db* const db = parts_.storage.database(name);
    if (db == nullptr) continue;
    engine::FoundCorruption found = engine::found_corruption(*db);
    if (std::exchange(corruption_counts_[name], found.count) == found.count) continue;
    spdlog::error("msg=\"corruption found; check the disk\" path={:?} files_since_start={}",
                  found.latest_path, found.count);
    corrupt_path_ = std::move(found.latest_path);
    corruption_found_ = parts_.loop.clock().now();
  }
}

std::string DiskMonitor::check_failure() {
  if (retired_) return remedy_;
  const engine::Health health = worst_write_health(parts_.storage);
  if (!health.cause || !has_disk_error(health)) return remedy_;
  const std::string needed_for =
      data_that_needs(parts_.self, *parts_.control.metadata().view(), survivors());
  RestartVerdict verdict = policy_.look(needed_for, recorded_, parts_.loop.clock().now());
  remedy_ = std::move(verdict.remedy);
  if (verdict.exit) {
    retired_ = true;
    parts_.exit({ErrorCode::io, "storage failed: " + health.cause->message +
                                    ". Other nodes serve this node's data, so it exits to be "
                                    "restarted; check the disk"});
  }
  return remedy_;
}

void DiskMonitor::check_stalls() {
  bool stalled = false;
  for (const char* const name : database_names) {
    const engine::Db* const db = parts_.storage.database(name);
    if (db == nullptr) continue;
    StallDetector& detector = stalls_[name];
    detector.look(parts_.storage.commit_lane_of(name), db->stats().commits);
    stalled = stalled || detector.stalled();
  }
  if (std::exchange(stalled_, stalled) != stalled) parts_.stall_changed();
}

// Only the autopilot acts on crashes: between them, the node does its part in a topology change.
cluster::swim::Health DiskMonitor::check_sickness() {
  const std::shared_ptr<const cluster::State> state = parts_.control.metadata().state();
  crashes_.note_uptime(parts_.loop.clock().now() - started_,
                       std::chrono::seconds(state->autopilot.down_after_seconds));
  cut_off_looks_ = parts_.is_cut_off() ? cut_off_looks_ + 1 : 0;
  cluster::swim::Health health = cluster::swim::health_good;
  if (stalled_) health |= cluster::swim::health_disk_hangs;
  if (!remedy_.empty()) health |= cluster::swim::health_disk_failed;
  if (state->autopilot.enabled && crashes_.quick >= CrashCount::repeated)
    health |= cluster::swim::health_crashing;
  if (cut_off_looks_ >= cut_off_looks_min) health |= cluster::swim::health_cut_off;
  return health;
}

// The others ask this node last then, and do not count on it when they decide to exit.
void DiskMonitor::report_health() {
  const auto rejects = [](const engine::Db* db) {
    return db->pressure().permille >= pressure_of_stall;
  };
  const bool impaired =
      parts_.is_incomplete() || std::ranges::any_of(parts_.storage.databases(), rejects);
  impaired_looks_ = impaired ? impaired_looks_ + 1 : 0;
  const bool reported = stalled_ || !remedy_.empty() || impaired_looks_ >= impaired_looks_min;
  cluster::swim::Health health = check_sickness();
  if (reported) health |= cluster::swim::health_disk_stall;
  if (reported && !parts_.is_serving()) health |= cluster::swim::health_not_serving;
  if (!stalled_ && worst_write_health(parts_.storage).writes == engine::WriteState::disk_full)
    health |= cluster::swim::health_disk_full;
  parts_.control.liveness().set_health(health);
}

Survivors DiskMonitor::survivors() const {
  const raft::Configuration members = parts_.control.metadata().group().status().configuration;
  Survivors survivors{{}, members.voters, members.outgoing};
  const std::shared_ptr<const cluster::LivenessView> liveness = parts_.control.liveness().view();
  for (const cluster::MemberLiveness& member : liveness->members)
    if (member.state == cluster::swim::State::alive &&
        member.health == cluster::swim::health_good && parts_.loop.peers().reachable(member.id))
      survivors.healthy.insert(member.id);
  return survivors;
}

}  // namespace ouro::node
