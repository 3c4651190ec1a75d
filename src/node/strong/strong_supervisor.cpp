#include "node/strong/strong_supervisor.hpp"

#include "base/feature.hpp"
#include "kv/rebuild/refill.hpp"
#include "kv/storage/tables.hpp"
#include "node/strong/shard_faults.hpp"
#include "node/strong/startup_wait.hpp"
#include "runtime/on_lane.hpp"
#include "runtime/post.hpp"
#include "strong/host/host_context.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration strong_look_interval = std::chrono::milliseconds(500);
constexpr Duration catch_up_poll = std::chrono::milliseconds(100);
constexpr Duration strong_metadata_time = std::chrono::seconds(2);
constexpr Duration strong_hand_over_time = std::chrono::milliseconds(1500);
/// The default timeout of the writes that it waits for.
constexpr Duration write_drain_time = std::chrono::seconds(5);
/// More eras than a cluster is expected to issue between a backup and its restore.
constexpr cluster::Era eras_after_backup = 1024;

}  // namespace

StrongSupervisor::StrongSupervisor(Parts parts)
    : parts_(parts),
      database_(parts.world),
      directory_(parts.config.directory + "/strong"),
      loops_({parts.world, parts.metadata, parts.administration, parts.self,
              *parts.storage.read_lanes, plan_strong_memory(parts.config.memory_bytes).logs,
              [this] { return on_executor(parts_.world.control().executor(), quiesce()); },
              [this] { post_to(parts_.world.control().executor(), [this] { note_rollback(); }); },
              parts.time, parts.config.machine_boot, parts.config.retained_log_bytes}),
      grower_({parts.world, parts.administration, loops_.admin(0),
               [this] { return parts_.metadata.group().status().role == raft::Role::leader; }}),
      worker_("strong_supervisor", parts.world.control(), [this] { return step(); }) {
  parts_.storage.strong_database = [this] { return database_.db(); };
  parts_.storage.has_strong_directory = [this] { return has_directory_; };
  parts_.storage.strong_commit_lane = [this]() -> Lane& { return database_.commit_lane(); };
}

Status StrongSupervisor::start() {
  const Result<DiskTrust> trust = read_disk_trust(*parts_.storage.meta);
  if (!trust) return trust.error();
  trust_ = *trust;
  has_directory_ = parts_.storage.files->exists(directory_);
  started_ = true;
  wake();
  if (needs_database()) {
    catching_up_ = StartupWait::initial_fault();
    worker_.spawn(await_replicas());
  }
  return {};
}

Task<void> StrongSupervisor::await_replicas() {
  Clock& clock = parts_.world.control().clock();
  while (awaits_database() && !worker_.closing())
    co_await sleep_until(clock, clock.now() + catch_up_poll);
  StartupWait wait(clock.now());
  strong::CatchUp progress{parts_.self};
  const Instant deadline = clock.now() + StartupWait::total_max;
  while (!wait.is_over() && !worker_.closing()) {
    auto surveying = on_executor(parts_.world.loop(0).executor(),
                                 loops_.admin(0).find_lag(progress, deadline, stop_.get_token()));
    std::vector<strong::ShardLag> lags = co_await std::move(surveying);
    const std::size_t left = lags.size();
    const bool was_ready = !catching_up_;
    catching_up_ = wait.look(std::move(lags), loops_.report(), clock.now());
    if (was_ready && catching_up_) parts_.unready();
    if (!was_ready && !catching_up_ && left > 0)
      spdlog::warn("msg=\"readiness no longer waits for shard replicas to catch up\" shards={}",
                   left);
    if (!wait.is_over()) co_await sleep_until(clock, clock.now() + catch_up_poll);
  }
}

bool StrongSupervisor::needs_database() const {
  const auto is_here = [this](const cluster::ShardPlacement& shard) {
    return std::ranges::binary_search(shard.replicas, parts_.self);
  };
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  return has_directory_ || std::ranges::any_of(view->parts().strong, [&](const auto& bucket) {
           return std::ranges::any_of(bucket.second.shards, is_here);
         });
}

// A disk in doubt waits for a metadata leader instead, which readiness does not require.
bool StrongSupervisor::awaits_database() const {
  return !attached_ && trust_.doubt == DiskDoubt::none && needs_database();
}

bool StrongSupervisor::has_work() const {
  return rolled_back_ || trust_.doubt != DiskDoubt::none || needs_database();
}

void StrongSupervisor::wake() {
  if (!started_ || worker_.closing()) return;
  grower_.refresh();
  const unsigned rollbacks = parts_.metadata.group().status().rollbacks;
  if (std::exchange(rollbacks_, rollbacks) != rollbacks) return note_rollback();
  if (attached_) return loops_.refresh();
  woken_ = true;
  worker_.wake();
  if (has_work()) worker_.start();
}

void StrongSupervisor::note_rollback() {
  rolled_back_ = true;
  if (std::exchange(attached_, false)) loops_.detach();
  wake();
}

Task<WorkerStep> StrongSupervisor::step() {
  if (!has_work()) co_return WorkerStep::finished();
  // The metadata does not change on a node whose log has just been found to be rolled back.
  if (parts_.metadata.group().status().rollbacks != rollbacks_) wake();
  woken_ = false;
  const Status done = co_await maintain();
  if (!done && !worker_.closing() && problem_.empty() && needs_database())
    spdlog::warn("msg=\"the shard replicas of this node are unavailable\" cause={:?}",
                 done.error().message);
  problem_ = done ? std::string() : done.error().message;
  if (done && woken_) co_return WorkerStep::progress();
  co_return WorkerStep::of(done, strong_look_interval);
}

Task<Status> StrongSupervisor::maintain() {
  if (rolled_back_ || trust_.doubt != DiskDoubt::none) {
    const Status resolved = co_await resolve_doubt();
    if (!resolved) co_return resolved;
  }
  if (worker_.closing() || !needs_database()) co_return Status();
  if (database_.db() == nullptr) {
    const Status opened = co_await open_database();
    if (!opened) co_return opened;
  }
  if (!worker_.closing()) enable_current_formats(*database_.db(), parts_.config);
  database_.share_memory(parts_.storage, parts_.config);
  // First, because a replica that meets unannounced corruption in its log resets itself.
  const Status repaired = co_await repair_files();
  if (!attached_) co_return co_await attach();
  co_return repaired;
}

Task<Status> StrongSupervisor::save(DiskTrust trust) {
  auto work = [&meta = *parts_.storage.meta, trust] { return write_disk_trust(meta, trust); };
  auto saving = on_lane<void>(*parts_.storage.plan_lane, std::move(work));
  const Status saved = co_await std::move(saving);
  if (saved) trust_ = trust;
  co_return saved;
}

// The marks of founded groups may be lost too. Only a current view says which groups exist.
Task<Status> StrongSupervisor::resolve_doubt() {
  Loop& loop = parts_.world.control();
  DiskTrust trust = trust_;
  if (trust.doubt == DiskDoubt::none) {
    trust.doubt = DiskDoubt::rolled_back;
    const Status saved = co_await save(trust);
    if (!saved) co_return saved;
  }
  rolled_back_ = false;
  const Instant deadline = loop.clock().now() + strong_metadata_time;
  const Status current = co_await parts_.metadata.catch_up(deadline);
  if (!current)
    co_return Error{ErrorCode::timeout,
                    "its disk was rolled back, restored or repaired, and its replicas wait until "
                    "the cluster metadata has a leader"};
  const std::shared_ptr<const cluster::State> state = parts_.metadata.state();
  trust.founded_up_to = state->era;
  if (trust.doubt == DiskDoubt::restored && state->era != 0) {
    cluster::CommandBody raise =
        cluster::RaiseEra{std::min(state->era + eras_after_backup, cluster::era_max - 1)};
    auto raising = parts_.administration.carry_out(std::move(raise), "a restored node", deadline);
    const Result<cluster::Applied> raised = co_await std::move(raising);
    if (!raised) co_return raised.error();
  }
  trust.identity.promises = loop.random().next();
  trust.doubt = DiskDoubt::none;
  co_return co_await save(trust);
}

Task<Status> StrongSupervisor::open_database() {
  Loop& loop = parts_.world.control();
  const NodeConfig& config = parts_.config;
  const StrongMemory memory = plan_strong_memory(config.memory_bytes);
  const StrongDatabase::Options options{directory_, loop.random().next(), memory.engine,
                                        config.memtable_bytes};
  has_directory_ = true;
  auto work = [&database = database_, &storage = parts_.storage, options,
               lent = memory.engine + memory.logs] {
    engine::maintenance(*storage.data).lend_memory(lent);
    return database.open(storage, options);
  };
  auto opening = on_lane<void>(database_.upkeep_lane(), std::move(work));
  const Status opened = co_await std::move(opening);
  if (!opened || worker_.closing()) co_return opened;
  reclaimer_.emplace(SpaceReclaimer::Parts{*database_.db(), *parts_.storage.upkeep_lane, loop,
                                           std::min(config.memtable_bytes, memory.engine / 8),
                                           false, parts_.storage.data.get()});
  reclaimer_->start();
  parts_.opened(*database_.db());
  co_return Status();
}

// A repair, by this node or by an operator, may have dropped any row or entry.
Task<Status> StrongSupervisor::attach() {
  auto work = [&files = *parts_.storage.files, directory = directory_] {
    return kv::hash_of_lost(files, directory);
  };
  auto hashing = on_lane<std::uint64_t>(database_.upkeep_lane(), std::move(work));
  const Result<std::uint64_t> repairs = co_await std::move(hashing);
  if (!repairs) co_return repairs.error();
  if (*repairs != 0 && *repairs != trust_.repairs) {
    DiskTrust trust = trust_;
    trust.identity.content = parts_.world.control().random().next();
    trust.repairs = *repairs;
    const Status saved = co_await save(trust);
    if (!saved) co_return saved;
  }
  if (worker_.closing() || rolled_back_) co_return Status();
  attached_ = true;
  loops_.attach({{database_.db(), parts_.storage.meta.get(), system_table, trust_.identity,
                  trust_.founded_up_to},
                 &database_.upkeep_lane(),
                 parts_.storage.data.get()});
  co_return Status();
}

// A value file stays until its unreadable values have been replaced, and delays no other file.
Task<Status> StrongSupervisor::repair_files() {
  const engine::Health health = engine::maintenance(*database_.db()).health();
  std::optional<engine::DamagedFile> discarded;
  std::vector<std::string> keys;
  Status all;
  for (const engine::DamagedFile& file : health.damaged) {
    if (worker_.closing()) co_return all;
    auto work = [this, number = file.number] { return salvage_.step(*database_.db(), number); };
    auto salvaging = on_lane<engine::SalvageStep>(database_.upkeep_lane(), work);
    const Result<engine::SalvageStep> found = co_await std::move(salvaging);
    if (!found)
      all = found.error();
    else if (found->quarantined)
      spdlog::warn("msg=\"corrupt value file quarantined\" file={:?}", file.path);
    else if (found->is_value_file)
      keys.insert(keys.end(), found->keys.begin(), found->keys.end());
    else if (!discarded)
      discarded = file;
  }
  if (!keys.empty()) loops_.repair(keys);
  if (!discarded) {
    damage_.reset();
    co_return all;
  }
  const Status done = co_await discard_damage(*discarded);
  co_return done ? all : done;
}

// The replicas in the lost range record that first, so that none of them serves what the quarantine
// leaves.
Task<Status> StrongSupervisor::discard_damage(engine::DamagedFile file) {
  engine::Maintenance& maintenance = engine::maintenance(*database_.db());
  if (!damage_ || damage_->file != file.number) {
    auto assess = [&maintenance, number = file.number] { return maintenance.assess(number); };
    auto assessing = on_lane<engine::Damage>(database_.upkeep_lane(), assess);
    Result<engine::Damage> damage = co_await std::move(assessing);
    if (!damage && damage.error().code == ErrorCode::not_found) co_return Status();
    if (!damage) co_return damage.error();
    damage_ = std::move(*damage);
  }
  if (damage_->lost) {
    const bool discarded = co_await loops_.discard(*damage_);
    if (!discarded) co_return Status();
  }
  auto replace = [&maintenance, damage = *damage_] {
    return maintenance.quarantine(damage, false);
  };
  auto replacing = on_lane<void>(database_.upkeep_lane(), std::move(replace));
  const Status replaced = co_await std::move(replacing);
  if (replaced)
    spdlog::warn("msg=\"corrupt table file quarantined\" file={:?} entries_lost={}", file.path,
                 damage_->lost.has_value());
  if (replaced || replaced.error().code == ErrorCode::corruption) damage_.reset();
  co_return replaced;
}

Task<Status> StrongSupervisor::quiesce() {
  wake();
  if (!started_ || rolled_back_ || trust_.doubt != DiskDoubt::none)
    co_return Error{ErrorCode::busy, "it is recovering from a restore or a repair"};
  const Instant deadline = parts_.world.control().clock().now() + write_drain_time;
  // Twice, because a queued step may begin a write on any loop.
  for (std::size_t i = 0; i < 2 * parts_.world.loop_count(); ++i) {
    const std::size_t loop = i % parts_.world.loop_count();
    auto waiting =
        on_executor(parts_.world.loop(loop).executor(), parts_.drain_writes(loop, deadline));
    const bool drained = co_await std::move(waiting);
    if (!drained) co_return Error{ErrorCode::busy, "it has writes in progress"};
  }
  // Commits become visible in order. No hint has a key of one byte.
  auto work = [&data = *parts_.storage.data]() -> Status {
    engine::Batch batch;
    batch.remove(kv::hints_table, "-");
    const auto written = data.commit_sync(std::move(batch), engine::Durability::memory);
    return written ? Status() : Status(written.error());
  };
  auto draining = on_lane<void>(*parts_.storage.read_lanes, work);
  co_return co_await std::move(draining);
}

Task<void> StrongSupervisor::retire() {
  if (engine::Db* const db = database_.db()) engine::maintenance(*db).stop_resuming();
  Clock& clock = parts_.world.control().clock();
  if (attached_) co_await loops_.retire(clock, clock.now() + strong_hand_over_time);
}

Task<void> StrongSupervisor::close() {
  worker_.stop();
  stop_.request_stop();
  if (engine::Db* const db = database_.db()) engine::maintenance(*db).stop_resuming();
  co_await grower_.close();
  co_await worker_.close();
  if (reclaimer_) co_await reclaimer_->close();
  co_await loops_.close();
}

strong::Report StrongSupervisor::report() const {
  strong::Report report = loops_.report();
  report.database = database_.db();
  return report;
}

std::vector<api::NodeFault> StrongSupervisor::faults() const {
  if (!has_directory_ && problem_.empty() && !catching_up_ && !grower_.fault()) return {};
  std::vector<api::NodeFault> faults = shard_faults(loops_.report(), *parts_.metadata.view());
  if (!problem_.empty() && needs_database())
    faults.push_back({.code = "shard_storage",
                      .text = "has trouble with its strong buckets: " + problem_,
                      .fix = "ouro cluster status",
                      .blocks_serving = awaits_database()});
  if (catching_up_ && problem_.empty()) faults.push_back(*catching_up_);
  if (const auto& blocked = grower_.fault()) faults.push_back(*blocked);
  return faults;
}

}  // namespace ouro::node
