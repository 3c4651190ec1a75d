#include "strong/host/leader_term.hpp"

#include "base/check.hpp"
#include "cluster/administration.hpp"
#include "cluster/log_limits.hpp"
#include "engine/reserve.hpp"
#include "kv/flow/governor.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"
#include "strong/host/replica.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace ouro::strong {
namespace {

/// Writes are merged into one entry until it has this size.
constexpr std::size_t merged_entry_bytes = std::size_t{512} << 10;
constexpr Duration era_request_time = std::chrono::seconds(5);
constexpr Duration split_report_interval = std::chrono::seconds(1);

std::size_t size_in_entry(const RowChange& change) {
  return change.key.size() + (change.value ? change.value->size() : 0) + 8;
}

/// Background writes also wait while flushes or merges are behind, so that they do not push the
/// engine to where it rejects clients. The wait is bounded, so that they still progress.
Task<void> await_background_turn(HostContext& host, std::size_t bytes) {
  constexpr unsigned pressure_to_wait = 500;
  constexpr Duration wait_max = std::chrono::seconds(2);
  co_await host.governor->admit(bytes);
  const Instant latest = host.now() + wait_max;
  while (!host.closing && !host.is_full() && host.now() < latest &&
         host.db().pressure().permille > pressure_to_wait)
    co_await sleep_until(host.parts.loop.clock(), host.now() + host_tick);
}

Task<void> propose_to_metadata(HostContext& host, cluster::CommandBody command) {
  auto proposal = host.parts.administration.carry_out(std::move(command), "a shard's leader",
                                                      host.now() + era_request_time);
  // After a failure the machine asks again.
  static_cast<void>(co_await std::move(proposal));
}

}  // namespace

LeaderTerm::LeaderTerm(const Replica& replica, TermFacts facts, std::shared_ptr<const Rows> rows)
    : host_(replica.host()),
      replica_(replica),
      assignment_(replica.assignment()),
      serving_clock_(replica.serving_clock()),
      served_before_(serving_clock_.served_at_write()),
      facts_(std::move(facts)),
      rows_(std::move(rows)) {}

LeaderTerm::~LeaderTerm() = default;

void LeaderTerm::start() { machine_ = host_.parts.make_machine(*this); }

void LeaderTerm::stop() {
  stopped_ = true;
  machine_->stop();
  release_copy_slot();
  confirmations_.clear();
  jobs_.clear();
  machine_.reset();
}

void LeaderTerm::request_turn() { host_.request_turn({facts_.first_era, facts_.shard}); }

Ticket LeaderTerm::write(std::vector<RowChange> changes) {
  if (!stopped_) {
    std::size_t bytes = 0;
    for (const RowChange& change : changes) bytes += size_in_entry(change);
    host_.logged(replica_.id(), bytes);
    waiting_.push_back(std::move(changes));
    request_turn();
  }
  return ++written_;
}

// Only the last change of each key is logged, since the entry is applied as a whole.
void LeaderTerm::cut_entry() {
  std::vector<const RowChange*> changes;
  std::size_t bytes = 0, writes = 0;
  for (; writes < waiting_.size() && bytes < merged_entry_bytes; ++writes)
    for (const RowChange& change : waiting_[writes]) {
      changes.push_back(&change);
      bytes += size_in_entry(change);
    }
  std::ranges::stable_sort(changes, {},
                           [](const RowChange* change) { return std::string_view(change->key); });
  std::string command = empty_rows_command();
  command.reserve(bytes + 1);
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const RowChange& change = *changes[i];
    if (i + 1 < changes.size() && changes[i + 1]->key == change.key) continue;
    append_row_change(command, change.key,
                      change.value ? std::optional(change.value->view()) : std::nullopt);
  }
  if (command.size() < bytes / 2) command.shrink_to_fit();
  entry_ = SharedBytes(std::move(command));
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(writes));
  cut_ += writes;
}

void LeaderTerm::propose(raft::Core& core) {
  while (proposed_ < written_) {
    if (cut_ == proposed_) cut_entry();
    const Result<raft::Index> index = core.propose(entry_);
    if (!index && index.error().code == ErrorCode::busy) break;  // again in a later turn
    if (!index) return core.resign();
    check(core.term() == facts_.term && proposed_ < cut_ && cut_ <= written_);
    entry_ = {};
    proposed_ = cut_;
    uncommitted_.push_back({*index, proposed_});
    ++host_.counters.entries;
  }
  if (std::exchange(wants_read_, false)) core.read(next_read_++);
}

void LeaderTerm::notify(raft::Core& core, raft::Index visible) {
  const Ticket before = committed_;
  for (; !uncommitted_.empty() && uncommitted_.front().index <= core.commit();
       uncommitted_.pop_front()) {
    committed_ = uncommitted_.front().ticket;
    unapplied_.push_back(uncommitted_.front());
  }
  check(before <= committed_ && committed_ <= proposed_ && visible <= core.commit());
  if (committed_ != before) machine_->committed(committed_);

  Ticket applied = 0;
  for (; !unapplied_.empty() && unapplied_.front().index <= visible; unapplied_.pop_front())
    applied = unapplied_.front().ticket;
  if (applied != 0) machine_->applied(applied);

  for (const raft::ReadResult& result : core.take_reads()) {
    if (!result.index) wants_read_ = true;  // Raft's queue was full; the next tick asks again
    while (result.index && !confirmations_.empty() && confirmations_.front().read <= result.id) {
      std::move_only_function<void()> done = std::move(confirmations_.front().done);
      confirmations_.pop_front();
      done();
    }
  }
}

Duration LeaderTerm::served() const { return serving_clock_.served(now()) - served_before_; }

const GroupSizes* LeaderTerm::group_sizes() const { return replica_.group_sizes(); }

Status LeaderTerm::writable() const { return replica_.writable(); }

bool LeaderTerm::is_out_of_space() const { return replica_.is_out_of_space(); }

std::uint64_t LeaderTerm::log_limit() const {
  const auto limits = host_.parts.metadata.log_limits();
  const cluster::LogId log{facts_.first_era, facts_.shard};
  if (!limits || !limits->logs.contains(log)) return UINT64_MAX;
  return is_out_of_space() ? limits->logs.at(log).when_full : limits->logs.at(log).when_low;
}

// The budget includes the unapplied writes of this loop. Half of the reserve counts as room, so
// that small writes fit until the disk is full.
bool LeaderTerm::has_room_for(std::size_t bytes) const {
  constexpr std::uint64_t copies = 4;  // as an entry and as rows, each in the log and in a flush
  const std::uint64_t needed = copies * bytes + host_.leader_budget->used;
  return needed <= engine::headroom_of(host_.db()) + engine::reserve_of(host_.db()).bytes / 2 ||
         replica_.followers_can_spare(needed);
}

void LeaderTerm::confirm(std::move_only_function<void()> done) {
  if (stopped_) return;
  confirmations_.push_back({next_read_, std::move(done)});
  if (!std::exchange(wants_read_, true)) request_turn();
}

void LeaderTerm::offload(Job job, std::move_only_function<void()> done) {
  if (stopped_) return;
  host_.parts.read_lane.post([job = std::move(job), finish = await_job(std::move(done))]() mutable {
    job();
    finish();
  });
}

void LeaderTerm::offload_steps(SteppedJob job, Instant deadline, StepsDone done) {
  if (stopped_) return;
  const auto outcome = std::make_shared<Result<Duration>>(Duration());
  Job finish = await_job([outcome, done = std::move(done)]() mutable { done(*outcome); });
  run_steps(host_.parts.read_lane, {&host_.parts.loop.clock(), deadline}, std::move(job),
            [outcome, finish = std::move(finish)](Result<Duration> waited) mutable {
              *outcome = std::move(waited);
              finish();
            });
}

Job LeaderTerm::await_job(std::move_only_function<void()> done) {
  const std::uint64_t id = next_job_++;
  jobs_.emplace(id, std::move(done));
  return [term = weak_from_this(), id, executor = host_.parts.loop.executor()] {
    post_to(executor, [term, id] {
      if (const std::shared_ptr<LeaderTerm> alive = term.lock()) alive->finish_job(id);
    });
  };
}

void LeaderTerm::finish_job(std::uint64_t job) {
  auto finished = jobs_.extract(job);
  if (finished) finished.mapped()();
}

void LeaderTerm::send(unsigned shard, SharedBytes request, Instant deadline, Respond done) {
  if (stopped_) return;
  ShardAddress to{facts_.bucket, facts_.first_era, shard};
  host_.nursery.spawn(carry(weak_from_this(),
                            host_.router->call(std::move(to), std::move(request), deadline,
                                               Duration::zero(), [] { return true; }),
                            std::move(done)));
}

Task<void> LeaderTerm::carry(std::weak_ptr<LeaderTerm> term, Task<Result<SharedBytes>> call,
                             Respond done) {
  // spawn() may start this inside send(), and a shard of the same loop may respond at once.
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  co_await yield_to(executor);
  Result<SharedBytes> response = co_await std::move(call);
  const std::shared_ptr<LeaderTerm> alive = term.lock();
  if (alive && !alive->stopped_) done(std::move(response));
}

void LeaderTerm::request_era() {
  if (stopped_ || now() < next_era_request_) return;
  next_era_request_ = now() + era_request_time;
  host_.nursery.spawn(propose_to_metadata(host_, cluster::RaiseEra{facts_.era, facts_.bucket}));
}

void LeaderTerm::pace(std::size_t bytes, std::move_only_function<void()> done) {
  if (stopped_) return;
  const std::uint64_t id = next_job_++;
  jobs_.emplace(id, std::move(done));
  host_.nursery.spawn(finish_after(weak_from_this(), await_background_turn(host_, bytes), id));
}

Task<void> LeaderTerm::finish_after(std::weak_ptr<LeaderTerm> term, Task<void> wait,
                                    std::uint64_t job) {
  co_await std::move(wait);
  if (const std::shared_ptr<LeaderTerm> alive = term.lock()) alive->finish_job(job);
}

bool LeaderTerm::acquire_copy_slot() {
  if (stopped_) return false;
  if (!host_.copying) host_.copying = replica_.id();
  return host_.copying == replica_.id();
}

void LeaderTerm::release_copy_slot() {
  if (host_.copying == replica_.id()) host_.copying.reset();
}

void LeaderTerm::report_split(unsigned depth) {
  if (stopped_ || now() < next_split_report_) return;
  next_split_report_ = now() + split_report_interval;
  host_.nursery.spawn(propose_to_metadata(
      host_, cluster::ReportSplit{facts_.bucket, facts_.shard, facts_.era, depth}));
}

}  // namespace ouro::strong
