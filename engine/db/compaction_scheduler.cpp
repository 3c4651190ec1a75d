#include "engine/db/compaction_scheduler.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <utility>

namespace ouro::engine {

CompactionScheduler::CompactionScheduler(const DbConfig& config, const Parts& parts)
    : config_(config),
      store_(parts.store),
      state_(parts.state),
      errors_(parts.errors),
      versions_(parts.versions),
      space_(parts.space),
      scheduled_(config.lanes.compaction.size() + 1) {}

CompactionScheduler::Pause::Pause(CompactionScheduler& scheduler)
    : scheduler_(scheduler), lock_(scheduler.mutex_) {
  ++scheduler_.pauses_;
}

CompactionScheduler::Pause::~Pause() {
  --scheduler_.pauses_;
  scheduler_.wake_lanes();
}

Status CompactionScheduler::Pause::drain(TableId table) {
  const bool is_elsewhere = scheduler_.running_ && scheduler_.running_->job->plan().table != table;
  return is_elsewhere ? Status() : drain();
}

// A running compaction is finished, so that dropping one range after another cannot starve it. One
// that fails is given up, because what it cannot read may be what the caller is about to drop.
Status CompactionScheduler::Pause::drain() {
  ErrorHandler& errors = scheduler_.errors_;
  // Another paused caller may begin the next one while this one waits.
  while (scheduler_.running_)
    if (Status finished = scheduler_.finish_running(lock_); !finished)
      errors.note_background_error(finished);
  return errors.is_unusable(LogKind::manifest) ? Status(errors.closed()) : Status();
}

// Level 0 is a quarter of the way from its limit to the stop.
bool CompactionScheduler::level0_is_behind() const {
  const Options& options = config_.options;
  const std::size_t slack = std::max(1u, (options.level0_runs_stop - options.level0_runs_max) / 4);
  return state_.level0_runs() >= options.level0_runs_max + slack;
}

bool CompactionScheduler::is_behind() const {
  constexpr unsigned garbage_pressure_max = 250;  // half of that at which a node paces writes
  return level0_is_behind() || state_.garbage_pressure() > garbage_pressure_max ||
         state_.waiting_memtables() >= config_.options.memtables_max;
}

// A merge that fills the disk would suspend writes and free nothing. Half of the reserve stays
// for the log and for flushes.
std::uint64_t CompactionScheduler::room() const {
  const auto free = config_.files.free_space(config_.options.directory);
  return free ? *free - std::min(*free, space_.reserve_bytes() / 2) : UINT64_MAX;
}

void CompactionScheduler::schedule() {
  resting_.store(false);
  wake_lanes();
}

void CompactionScheduler::wake_lanes() {
  if (errors_.is_unusable(LogKind::manifest)) return;
  const std::vector<Lane*>& lanes = config_.lanes.compaction;
  const auto wake = [this](Lane& lane, std::size_t number) {
    if (!scheduled_[number].exchange(true))
      config_.post(lane, [this, number] { compaction_job(number); });
  };
  if (pauses_.load() > 0 || is_behind()) {
    for (std::size_t number = 0; number < lanes.size(); ++number) wake(*lanes[number], number);
  } else if (config_.managed.load() && config_.policy.idle_compaction != nullptr) {
    wake(*config_.policy.idle_compaction, lanes.size());
  } else {
    wake(*lanes.front(), 0);
  }
}

void CompactionScheduler::compaction_job(std::size_t lane) {
  scheduled_[lane].store(false);
  {
    std::unique_lock lock(mutex_);
    if (errors_.is_unusable(LogKind::manifest)) {
      // If lanes are still at work on it, the last of them gives it up.
      if (running_ && running_->busy == 0) {
        running_.reset();
        state_.set_merge_memory(0);
      }
      return;
    }
    if (!running_ && (pauses_ > 0 || !begin_next_locked())) return;
    const auto piece = running_->next(lane);
    // Others work on the rest; the last of them goes on.
    if (!piece) return;
    const Status stepped = step(*piece, lock);
    if (!stepped) return errors_.note_background_error(stepped);
  }
  wake_lanes();
}

bool CompactionScheduler::begin_next_locked() {
  const Options& options = config_.options;
  if (resting_.load()) return false;
  // The version first: what it holds is older than the retention asked for after it.
  const auto version = state_.version();
  auto plan = pick(*version, options);
  if (plan && config_.managed.load()) {
    plan = pick(*version, options, room());
    if (!plan) resting_.store(true);  // resume() looks again
  }
  if (!plan) return false;
  begin_locked(version, std::move(*plan));
  return true;
}

void CompactionScheduler::begin_locked(std::shared_ptr<const Version> version,
                                       CompactionPlan plan) {
  check(!running_);
  if (!version->value_files().empty()) add_relocations(plan, *version, config_.options, room());
  running_ = std::make_shared<RunningCompaction>(
      std::make_unique<CompactionJob>(store_, std::move(version), std::move(plan),
                                      state_.retention(), config_.lanes.compaction.size()));
  state_.set_merge_memory(running_->job->memory());
}

// Does one piece without the lock. The last thread to leave ends the compaction: installs it if all
// parts are finished, gives it up if one has failed.
Status CompactionScheduler::step(RunningCompaction::Piece piece,
                                 std::unique_lock<std::mutex>& lock) {
  using State = RunningCompaction::State;
  const std::shared_ptr<RunningCompaction> running = running_;
  CompactionJob& job = *running->job;
  if (!piece.prepares) running->parts[piece.part] = State::busy;
  ++running->busy;
  lock.unlock();
  Result<bool> done = false;
  if (piece.prepares) {
    if (Status ready = job.prepare(); !ready) done = ready.error();
  } else {
    done = job.step_part(piece.part);
  }
  lock.lock();
  --running->busy;
  step_ended_.notify_all();
  if (!done) {
    if (!running->failed) running->failed = done.error();
  } else if (piece.prepares) {
    running->prepared = true;
    running->unfinished = job.parts();
    running->parts.assign(job.parts(), State::waiting);
  } else {
    running->parts[piece.part] = *done ? State::finished : State::waiting;
    if (*done) --running->unfinished;
  }
  if (running->busy > 0) return {};
  if (running->failed)
    running_.reset();
  else if (running->all_finished())
    install_locked();
  if (!running_) state_.set_merge_memory(0);
  if (!running->failed) return {};
  // Tried again after the next flush, or when a commit is refused; trying at once would only spin.
  resting_.store(true);
  return *running->failed;
}

void CompactionScheduler::install_locked() {
  const auto running = std::exchange(running_, nullptr);
  CompactionJob& job = *running->job;
  bytes_read_.add(job.bytes_read());
  running->bytes_written = job.bytes_written();
  bytes_written_.add(running->bytes_written);
  Status installed = job.finish();
  if (installed) installed = versions_.install(job.take_edit(), nullptr);
  if (installed)
    compactions_.add();
  else
    running->failed = installed.error();
}

Status CompactionScheduler::finish_running(std::unique_lock<std::mutex>& lock) {
  check(lock.owns_lock());
  const auto running = running_;
  while (running_ && running_ == running) {
    if (const auto piece = running->next(0))
      static_cast<void>(step(*piece, lock));
    else
      step_ended_.wait(lock);
  }
  if (running && running->failed) return *running->failed;
  return {};
}

Status CompactionScheduler::compact_table(TableId table, std::unique_lock<std::mutex>& lock) {
  // Another paused caller may have begun a compaction while this one waited for the last.
  while (running_)
    if (Status finished = finish_running(lock); !finished) return finished;
  const auto version = state_.version();
  auto plan = pick_all(*version, table);
  if (!plan) return {};
  begin_locked(version, std::move(*plan));
  wake_lanes();
  return finish_running(lock);
}

Status CompactionScheduler::compact_all() {
  Pause pause(*this);
  if (errors_.is_unusable(LogKind::manifest)) return errors_.closed();
  Status done;
  for (std::size_t table = 0; done && table < config_.options.tables.size(); ++table)
    done = compact_table(static_cast<TableId>(table), pause.lock_);
  return done;
}

Status CompactionScheduler::yield_to_level0(Pause& pause) {
  Status drained = pause.drain();
  // Each level may have to make room first. The bound keeps writers from starving the caller.
  for (unsigned i = 0; i < level_count && drained && level0_is_behind(); ++i) {
    if (!begin_next_locked()) break;
    wake_lanes();
    drained = pause.drain();
  }
  return drained;
}

Result<std::uint64_t> CompactionScheduler::rewrite_file(std::uint64_t number) {
  Pause pause(*this);
  if (Status ended = yield_to_level0(pause); !ended) return ended.error();
  const TableFile file = state_.version()->find(number);
  if (!file) return std::uint64_t{0};
  const auto freed = rewrite(file->meta(), {}, pause.lock_);
  if (!freed) return freed.error();
  return static_cast<std::uint64_t>(std::max<std::int64_t>(*freed, 0));
}

Result<std::uint64_t> CompactionScheduler::collect_values(
    std::span<const ValueFileShape> candidates, std::uint64_t bytes_max) {
  const std::vector<std::uint64_t> batch =
      collection_batch(candidates, std::min(bytes_max, room() / 2));
  std::int64_t total = 0;
  for (std::size_t i = 0; i < batch.size();) {
    Pause pause(*this);
    if (Status ended = yield_to_level0(pause); !ended) return ended.error();
    const std::vector<TableFile> users = state_.version()->users_of(batch[i]);
    if (users.empty()) {
      ++i;
      continue;
    }
    const auto freed = rewrite(users.front()->meta(), batch, pause.lock_);
    if (!freed) return freed.error();
    total += *freed;
  }
  return static_cast<std::uint64_t>(std::max<std::int64_t>(total, 0));
}

Result<std::int64_t> CompactionScheduler::rewrite(const FileMeta& file,
                                                  std::vector<std::uint64_t> relocate,
                                                  std::unique_lock<std::mutex>& lock) {
  const auto before = state_.version();
  CompactionPlan plan = rewrite_plan(file);
  plan.relocate = std::move(relocate);
  begin_locked(before, std::move(plan));
  const std::shared_ptr<RunningCompaction> running = running_;
  if (Status done = finish_running(lock); !done) return done.error();
  const auto after = state_.version();
  std::uint64_t removed = file.size;
  for (const ValueFileUse& use : file.values)
    if (!after->value_files().contains(use.number))
      removed += before->value_files().at(use.number).file->size();
  return static_cast<std::int64_t>(removed) - static_cast<std::int64_t>(running->bytes_written);
}

void CompactionScheduler::add_to(Stats& stats) const {
  stats.compactions = compactions_.value();
  stats.compaction_bytes_read = bytes_read_.value();
  stats.compaction_bytes_written = bytes_written_.value();
}

}  // namespace ouro::engine
