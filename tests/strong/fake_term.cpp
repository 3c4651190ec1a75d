#include "tests/strong/fake_term.hpp"

#include "strong/entry_size.hpp"
#include "strong/factory.hpp"
#include "strong/model/index/shard_index.hpp"
#include "tests/support/step_timers.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong::fake {
namespace {

struct MapSnapshot final : engine::Snapshot {
  explicit MapSnapshot(RowMap copy) : rows(std::move(copy)) {}
  engine::Sequence sequence() const override { return 0; }
  RowMap rows;
};

class MapIterator final : public engine::Iterator {
 public:
  explicit MapIterator(RowMap rows, Status status = {})
      : rows_(std::move(rows)), at_(rows_.end()), status_(std::move(status)) {}
  void seek(std::string_view key) override { at_ = rows_.lower_bound(key); }
  void seek_to_first() override { at_ = rows_.begin(); }
  void next() override { ++at_; }
  bool valid() const override { return at_ != rows_.end(); }
  std::string_view key() const override { return at_->first; }
  std::string_view value() const override { return at_->second; }
  Status status() const override { return status_; }

 private:
  RowMap rows_;
  RowMap::iterator at_;
  Status status_;
};

class MapRows final : public Rows {
 public:
  MapRows(std::shared_ptr<const RowMap> rows, const ShardFaults& faults)
      : rows_(std::move(rows)), faults_(faults) {}

  Result<std::optional<SharedBytes>> get(std::string_view key,
                                         engine::ReadOptions options) const override {
    if (faults_.unreadable) return Error{ErrorCode::io, "the fake disk failed"};
    if (faults_.cold && options.mode == ReadMode::cached)
      return Error{ErrorCode::would_block, "not cached"};
    const RowMap& rows = rows_for(options);
    const auto found = rows.find(key);
    if (found == rows.end()) return std::optional<SharedBytes>();
    if (!faults_.corrupt.empty() && options.body.is_whole() &&
        found->second.view().contains(faults_.corrupt))
      return Error{ErrorCode::corruption, "the fake value is corrupt"};
    return std::optional<SharedBytes>(found->second);
  }

  std::unique_ptr<engine::Iterator> scan(engine::Range range,
                                         engine::ReadOptions options) const override {
    if (faults_.unreadable)
      return std::make_unique<MapIterator>(RowMap(), Error{ErrorCode::io, "the fake disk failed"});
    const RowMap& rows = rows_for(options);
    RowMap part;
    for (auto at = rows.lower_bound(range.start); at != rows.end() && at->first < range.end; ++at)
      part.insert(*at);
    return std::make_unique<MapIterator>(std::move(part));
  }

  std::shared_ptr<const engine::Snapshot> snapshot() const override {
    return std::make_shared<MapSnapshot>(*rows_);
  }

 private:
  const RowMap& rows_for(engine::ReadOptions options) const {
    if (options.snapshot == nullptr) return *rows_;
    return static_cast<const MapSnapshot*>(options.snapshot)->rows;
  }

  std::shared_ptr<const RowMap> rows_;
  const ShardFaults& faults_;
};

void apply_changes(const std::vector<RowChange>& changes, RowMap& rows) {
  for (const RowChange& change : changes) {
    if (change.value)
      rows[change.key] = *change.value;
    else
      rows.erase(change.key);
  }
}

void run_first(std::deque<std::move_only_function<void()>>& queue) {
  std::move_only_function<void()> first = std::move(queue.front());
  queue.pop_front();
  first();
}

}  // namespace

FakeTerm::FakeTerm(Parts parts, RowMap rows)
    : parts_(std::move(parts)),
      applied_(std::make_shared<RowMap>(std::move(rows))),
      rows_(std::make_shared<MapRows>(applied_, parts_.faults)) {
  machine_ = make_machine(*this);
}

void FakeTerm::add_steps(std::vector<std::function<void()>>& steps) {
  if (!machine_) return;
  const ShardFaults& faults = parts_.faults;
  if (!jobs_.empty()) steps.emplace_back([this] { run_first(jobs_); });
  if (faults.applies && visible_ < committed_)
    steps.emplace_back([this] {
      apply_changes(log_[visible_++], *applied_);
      machine_->applied(visible_);
    });
  if (deposed_) return;
  if (faults.proposes) proposed_ = log_.size();
  if (faults.commits && committed_ < proposed_)
    steps.emplace_back([this] { machine_->committed(++committed_); });
  if (faults.confirms && !confirmations_.empty())
    steps.emplace_back([this] { run_first(confirmations_); });
}

RowMap FakeTerm::depose(std::size_t survivors) {
  deposed_ = true;
  RowMap rows = *applied_;
  const Ticket last = committed_ + std::min<Ticket>(survivors, proposed_ - committed_);
  for (Ticket ticket = visible_; ticket < last; ++ticket) apply_changes(log_[ticket], rows);
  return rows;
}

void FakeTerm::stop() {
  if (!machine_) return;
  machine_->stop();
  machine_.reset();
}

void FakeTerm::tick() {
  for (auto& done : std::exchange(paced_, {})) jobs_.push_back(std::move(done));
  ticked_ = now();
  machine_->tick();
}

WallReading FakeTerm::wall() const {
  const Duration time =
      std::chrono::hours(500'000) + now().time_since_epoch() + parts_.around.wall_error;
  const auto latest = static_cast<WallTime>(time / std::chrono::microseconds(1));
  return {latest, parts_.around.wall_steady ? latest : 0, latest};
}

Ticket FakeTerm::write(std::vector<RowChange> changes) {
  std::size_t size = 0;
  for (const RowChange& change : changes) size += logged_size(change);
  check(size <= queued_write_size_max);  // a real leader would resign
  written_ = served_from_ = now();
  log_.push_back(std::move(changes));
  if (parts_.faults.proposes) proposed_ = log_.size();
  return log_.size();
}

void FakeTerm::offload(Job job, std::move_only_function<void()> done) {
  jobs_.push_back(std::move(job));
  jobs_.push_back(std::move(done));
}

void FakeTerm::offload_steps(SteppedJob job, Instant /*deadline*/, StepsDone done) {
  offload(
      [job = std::move(job)]() mutable {
        for (bool last = false; !last;) last = job(always_pausing);
      },
      [done = std::move(done)]() mutable { done(Duration()); });
}

void FakeTerm::send(unsigned shard, SharedBytes request, Instant deadline, Respond done) {
  parts_.send(*this, shard, std::move(request), deadline, std::move(done));
}

}  // namespace ouro::strong::fake
