#include "node/upkeep/disk_monitor.hpp"

#include "cluster/swim/serving.hpp"
#include "node/control.hpp"
#include "node/upkeep/run_marker.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration disk_monitor_tick = std::chrono::seconds(1);
/// Memtables that are full for a moment are load, not trouble.
constexpr unsigned impaired_looks_min = 5;
constexpr unsigned pressure_of_stall = 1000;

// At shutdown a suspension also becomes a failure, but with the code of its cause.
bool has_disk_error(const engine::Health& health) {
  return health.writes == engine::WriteState::failed && health.cause &&
         health.cause->code != ErrorCode::no_space && health.cause->code != ErrorCode::busy;
}

}  // namespace

engine::Health worst_write_health(const Storage& storage) {
  engine::Health worst;
  for (const char* const name : {"data", "meta", "strong"}) {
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
      recorder_("run_marker", parts_.loop, [this] { return record_run(); }) {}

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
  report_health();
  co_return WorkerStep::idle(disk_monitor_tick);
}

Task<WorkerStep> DiskMonitor::record_run() {
  if (recorded_) co_return WorkerStep::finished();
  auto work = [&disk = *parts_.storage.disk, path = marker_]() -> Status {
    if (const auto file = disk.create(path); !file) return file.error();
    return disk.sync_directory(directory_of(path));
  };
  auto creating = on_lane<void>(*parts_.storage.scrub_lane, std::move(work));
  const Status created = co_await std::move(creating);
  recorded_ = created.has_value();
  co_return WorkerStep::of(created, disk_monitor_tick);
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
  for (const char* const name : {"data", "meta", "strong"}) {
    const engine::Db* const db = parts_.storage.database(name);
    if (db == nullptr) continue;
    StallDetector& detector = stalls_[name];
    detector.look(parts_.storage.commit_lane_of(name), db->stats().commits);
    stalled = stalled || detector.stalled();
  }
  if (std::exchange(stalled_, stalled) != stalled) parts_.stall_changed();
}

// The others ask this node last then, and do not count on it when they decide to exit.
void DiskMonitor::report_health() {
  const bool impaired = parts_.is_incomplete() ||
                        parts_.storage.data->pressure().permille >= pressure_of_stall ||
                        parts_.storage.meta->pressure().permille >= pressure_of_stall;
  impaired_looks_ = impaired ? impaired_looks_ + 1 : 0;
  const bool reported = stalled_ || !remedy_.empty() || impaired_looks_ >= impaired_looks_min;
  cluster::swim::Health health = cluster::swim::health_good;
  if (reported) health |= cluster::swim::health_disk_stall;
  if (reported && !parts_.is_serving()) health |= cluster::swim::health_not_serving;
  // Older releases take any bit for a degraded node, so this one needs no feature level.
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
