#include "runtime/read_pool.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <chrono>

namespace ouro {
namespace {

constexpr Duration idle_reader_credit = std::chrono::milliseconds(20);
/// The bounds of a job's cost. The upper one keeps a stalled disk from distorting the mean.
constexpr Duration read_cost_min = std::chrono::microseconds(20),
                   read_cost_max = std::chrono::milliseconds(500);
constexpr int averaged_read_jobs = 16;

}  // namespace

ReadPool::Queue::Queue(ReadPool& owner, std::size_t lanes)
    : pool(owner), jobs(idle_reader_credit), running_max(lanes) {}

Duration ReadPool::Queue::expected_wait() const {
  const std::lock_guard lock(pool.mutex_);
  const std::size_t ahead = std::min(jobs.size(), jobs.size(current_work_class) * jobs.classes());
  return mean_cost * static_cast<Duration::rep>(ahead / running_max);
}

ReadPool::ReadPool(std::vector<std::unique_ptr<Lane>> lanes, const Clock& clock)
    : clock_(clock),
      short_(*this, lanes.size()),
      long_(*this, (lanes.size() + 1) / 2),
      lanes_(std::move(lanes)) {
  check(!lanes_.empty());
  for (const std::unique_ptr<Lane>& lane : lanes_) free_.push_back(lane.get());
}

// A running job may still post, and must not reach a lane that is destroyed.
ReadPool::~ReadPool() {
  const std::lock_guard lock(mutex_);
  ending_ = true;
}

void ReadPool::set_background_weight(unsigned weight) {
  const std::lock_guard lock(mutex_);
  for (Queue* const queue : {&short_, &long_}) queue->jobs.set_background_weight(weight);
}

void ReadPool::enqueue(Queue& queue, WorkStage stage, Job job) {
  const std::lock_guard lock(mutex_);
  queue.jobs.push(current_work_class, stage, {std::move(job), clock_.now()});
  dispatch();
}

void ReadPool::dispatch() {
  while (!ending_ && !free_.empty() && (short_.can_start() || long_.can_start())) {
    // If both can, they alternate.
    long_started_last_ = long_.can_start() && !(long_started_last_ && short_.can_start());
    start(long_started_last_ ? long_ : short_, *free_.back());
    free_.pop_back();
  }
}

void ReadPool::start(Queue& queue, Lane& lane) {
  std::pair<WorkClass, Waiting> next = queue.jobs.pop();
  waits_.record(clock_.now() - next.second.since);
  ++queue.running;
  // In advance, or one class would get every lane that becomes free meanwhile.
  const Duration estimate = queue.mean_cost;
  queue.jobs.charge(next.first, estimate);
  lane.post(
      [this, &queue, &lane, estimate, of = next.first, job = std::move(next.second.job)]() mutable {
        const WorkScope scope(of);
        const Instant began = clock_.now();
        job();
        job = Job();  // before the lock is taken, because what it owns may post
        const Duration cost = std::clamp(clock_.now() - began, read_cost_min, read_cost_max);
        const std::lock_guard lock(mutex_);
        queue.jobs.charge(of, cost - estimate);
        queue.mean_cost += (cost - queue.mean_cost) / averaged_read_jobs;
        --queue.running;
        free_.push_back(&lane);
        dispatch();
      });
}

}  // namespace ouro
