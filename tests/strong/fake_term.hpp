// A Leadership without Raft, whose every step a test triggers.
#pragma once

#include "cluster/state/view.hpp"
#include "strong/leader_memory.hpp"
#include "strong/machine.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::strong::fake {

using RowMap = std::map<std::string, SharedBytes, std::less<>>;

/// Applies to the current and later leaders of a shard.
struct ShardFaults {
  bool commits = true;
  bool applies = true;
  bool confirms = true;
  bool proposes = true;  ///< False: Raft refuses new entries as busy.
  bool cold = false;     ///< Every read needs the disk.
  bool unreadable = false;
  bool paced = false;  ///< Background work waits for the next tick after each batch.
  Status writable{};
  std::size_t disk_room = SIZE_MAX;  ///< In bytes, for each write.
  bool out_of_space = false;
  std::uint64_t log_limit = UINT64_MAX;
  std::string corrupt{};  ///< Of a row that contains this text, a get can read only the head.
};

/// What all leaders of a bucket share.
struct Surroundings {
  Instant now{std::chrono::hours(1)};
  Duration wall_error{};
  bool wall_steady = true;
  std::uint64_t boot = 0;  ///< Of the next leaders.
  // The metadata.
  cluster::StrongBucket bucket{};
  std::vector<cluster::IndexDefinition> indexes{};
  Epoch epoch = 1;
  std::shared_ptr<const cluster::TableSet> tables{};
  std::vector<cluster::RestoreLock> restore_locks{};
  /// As if all leaders were on one loop.
  std::shared_ptr<LeaderBudget> budget =
      std::make_shared<LeaderBudget>(LeaderBudget{.capacity = std::size_t{1} << 30});
};

class FakeTerm final : public Leadership {
 public:
  struct Parts {
    TermFacts facts;
    const cluster::BucketProperties& properties;
    const Surroundings& around;
    Duration served_before{};  ///< Leadership::served() at its start.
    const ShardFaults& faults;
    std::function<void(const FakeTerm&, unsigned, SharedBytes, Instant, Respond)> send;
  };

  FakeTerm(Parts parts, RowMap rows);

  /// Null once the term is stopped.
  ShardMachine* machine() const { return machine_.get(); }
  const RowMap& applied_rows() const { return *applied_; }
  /// Appends the steps that are possible now.
  void add_steps(std::vector<std::function<void()>>& steps);
  /// From now on it neither commits nor confirms. Returns the rows of its successor: all committed
  /// writes, and up to `survivors` further proposed ones.
  RowMap depose(std::size_t survivors);
  void stop();
  void tick();
  /// What a follower has seen pass since the last write: all time, and that with a running leader.
  Duration since_write() const { return now() - written_; }
  Duration served_since_write() const { return std::max(ticked_ - served_from_, Duration()); }

  const TermFacts& facts() const override { return parts_.facts; }
  const cluster::BucketProperties& properties() const override { return parts_.properties; }
  const cluster::StrongBucket& bucket() const override { return parts_.around.bucket; }
  cluster::IndexDefinitions indexes() const override { return parts_.around.indexes; }
  Epoch epoch() const override { return parts_.around.epoch; }
  const cluster::TableSet* tables() const override { return parts_.around.tables.get(); }
  cluster::RestoreLocks restore_locks() const override { return parts_.around.restore_locks; }
  Instant now() const override { return parts_.around.now; }
  Duration served() const override { return parts_.served_before + (now() - started_); }
  WallReading wall() const override;
  std::shared_ptr<const Rows> rows() const override { return rows_; }
  std::shared_ptr<LeaderBudget> budget() const override { return parts_.around.budget; }
  Ticket write(std::vector<RowChange> changes) override;
  Ticket proposed() const override { return proposed_; }
  Status writable() const override { return parts_.faults.writable; }
  bool is_out_of_space() const override { return parts_.faults.out_of_space; }
  std::uint64_t log_limit() const override { return parts_.faults.log_limit; }
  bool has_room_for(std::size_t bytes) const override { return bytes <= parts_.faults.disk_room; }
  void confirm(std::move_only_function<void()> done) override {
    confirmations_.push_back(std::move(done));
  }
  void offload(Job job, std::move_only_function<void()> done) override;
  void offload_steps(SteppedJob job, Instant deadline, StepsDone done) override;
  void send(unsigned shard, SharedBytes request, Instant deadline, Respond done) override;
  void request_era() override { ++era_requests; }
  void pace(std::size_t /*bytes*/, std::move_only_function<void()> done) override {
    (parts_.faults.paced ? paced_ : jobs_).push_back(std::move(done));
  }
  bool acquire_copy_slot() override { return true; }
  void release_copy_slot() override {}
  void report_split(unsigned depth) override { reported_depth = depth; }

  unsigned reported_depth = 0;
  unsigned era_requests = 0;
  std::size_t writes() const { return log_.size(); }

 private:
  Parts parts_;
  const Instant started_ = now();
  Instant ticked_ = started_;
  Instant written_ = started_ - parts_.facts.since_write;
  Instant served_from_ = started_ - parts_.served_before;
  std::shared_ptr<RowMap> applied_;
  std::shared_ptr<const Rows> rows_;
  std::vector<std::vector<RowChange>> log_;  // by ticket - 1
  Ticket proposed_ = 0;
  Ticket committed_ = 0;
  Ticket visible_ = 0;
  bool deposed_ = false;
  std::deque<std::move_only_function<void()>> confirmations_;
  std::deque<std::move_only_function<void()>> jobs_;  // each job, then its completion
  std::deque<std::move_only_function<void()>> paced_;
  std::unique_ptr<ShardMachine> machine_;
};

}  // namespace ouro::strong::fake
