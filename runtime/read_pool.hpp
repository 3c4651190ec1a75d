// The threads on which a node's requests wait for the disk.
#pragma once

#include "base/fair_queue.hpp"
#include "base/histogram.hpp"
#include "base/lane.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace ouro {

/// Runs jobs concurrently, and in fair order between work classes. Long jobs occupy at most half of
/// the lanes, so a lookup does not wait for them, even within its class. Thread-safe. Callers bound
/// what they post.
class ReadPool final : public Lane {
 public:
  /// At least one lane, on which nothing else runs.
  ReadPool(std::vector<std::unique_ptr<Lane>> lanes, const Clock& clock);
  ~ReadPool() override;
  ReadPool(const ReadPool&) = delete;
  ReadPool& operator=(const ReadPool&) = delete;

  void post(Job job) override { short_.post(std::move(job)); }
  Lane& long_jobs() override { return long_; }

  /// See FairQueue.
  void set_background_weight(unsigned weight);
  /// How long each job waited for a lane, in nanoseconds.
  const Histogram& waits() const { return waits_; }

 private:
  struct Waiting {
    Job job;
    Instant since;
  };
  struct Queue final : Lane {
    Queue(ReadPool& owner, std::size_t lanes);
    void post(Job job) override { pool.enqueue(*this, WorkStage::fresh, std::move(job)); }
    void post_continuation(Job job) override {
      pool.enqueue(*this, WorkStage::begun, std::move(job));
    }
    Duration expected_wait() const override;
    bool can_start() const { return !jobs.empty() && running < running_max; }

    ReadPool& pool;
    FairQueue<Waiting> jobs;
    const std::size_t running_max;
    std::size_t running = 0;
    Duration mean_cost{};  // a moving average
  };

  void enqueue(Queue& queue, WorkStage stage, Job job);
  // These two require the lock.
  void dispatch();
  void start(Queue& queue, Lane& lane);

  const Clock& clock_;
  Histogram waits_;
  std::mutex mutex_;  // guards the members up to lanes_
  Queue short_, long_;
  bool long_started_last_ = false;
  std::vector<Lane*> free_;
  bool ending_ = false;
  std::vector<std::unique_ptr<Lane>> lanes_;  // last: their jobs use all the above
};

}  // namespace ouro
