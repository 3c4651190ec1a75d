#include "net/os/thread_lane.hpp"

#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ouro::net {
namespace {

// What sched_setattr(2) takes. Debian 12's C library does not declare it, and the kernel's own
// header cannot be included beside <sched.h>.
struct SchedulingOrder {
  std::uint32_t size = sizeof(SchedulingOrder);
  std::uint32_t policy = SCHED_BATCH;
  std::uint64_t flags = 0;
  std::int32_t nice = 0;
  std::uint32_t priority = 0;
  std::uint64_t slice = 0;  // nanoseconds of processor time
  std::uint64_t deadline = 0, period = 0;
};

struct Manners {
  int nice;
  std::uint64_t slice;
};

// A thread that wakes takes the processor at once from one whose slice is longer than its own, and
// may otherwise wait until that one's is over (Linux 6.12 and later: EEVDF, PREEMPT_SHORT). Threads
// that ask for nothing have a few milliseconds.
Manners manners_of(LaneClass lane_class) {
  if (lane_class == LaneClass::urgent) return {PRIO_MIN, 20'000'000};
  return lane_class == LaneClass::bulk ? Manners{15, 100'000'000} : Manners{5, 20'000'000};
}

// Advice to the scheduler: a refusal changes nothing but speed.
void yield_to_foreground(LaneClass lane_class) {
  const Manners manners = manners_of(lane_class);
  const auto thread = static_cast<id_t>(::gettid());
  const int usual = ::getpriority(PRIO_PROCESS, thread);  // root may have started the node as nice
  const SchedulingOrder order{.nice = std::max(usual, manners.nice), .slice = manners.slice};
  ::syscall(SYS_sched_setattr, 0, &order, 0);
}

}  // namespace

LaneClass lane_class(const std::string& name) {
  for (const char* const background : {"flush", "transfer", "scrub", "plan", "reclaim"})
    if (name.starts_with(background)) return LaneClass::background;
  if (name.starts_with("merge")) return LaneClass::urgent;
  return name.starts_with("compact") ? LaneClass::bulk : LaneClass::foreground;
}

ThreadLane::ThreadLane(std::string name, LaneClass lane_class)
    : name_(name.substr(0, 15)), class_(lane_class), thread_([this]() noexcept { run(); }) {}

ThreadLane::~ThreadLane() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  work_or_end_.notify_one();
  thread_.join();
}

void ThreadLane::post(Job job) {
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  work_or_end_.notify_one();
}

void ThreadLane::run() {
  ::pthread_setname_np(::pthread_self(), name_.c_str());
  if (class_ != LaneClass::foreground) yield_to_foreground(class_);
  std::unique_lock lock(mutex_);
  while (true) {
    work_or_end_.wait(lock, [this] { return ending_ || !jobs_.empty(); });
    if (ending_) return;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job();
    job = Job();  // what it owns goes before the lock is taken: it may post
    lock.lock();
  }
}

}  // namespace ouro::net
