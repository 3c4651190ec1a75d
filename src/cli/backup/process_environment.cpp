#include "cli/backup/process_environment.hpp"

#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "net/os/this_process.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <thread>
#include <utility>

namespace ouro::cli {
namespace {

Duration read_system_clock(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

/// A request to a destination that hangs cannot be cancelled. Exiting is as safe as being killed.
void exit_unless_stopped_soon(bool has_lock) {
  std::thread([has_lock] {
    std::this_thread::sleep_for(std::chrono::milliseconds(1800));
    say_error("interrupted", !has_lock ? "repeat the command"
                                       : "repeat the command; it first waits until this run's lock "
                                         "on the destination expires");
    net::end_process(failed);
  }).detach();
}

}  // namespace

std::string backup_progress_line(const std::string& phase, std::uint64_t done, std::uint64_t total,
                                 double seconds) {
  const double rate = static_cast<double>(done) / std::max(seconds, 0.001);
  const std::string speed = size_text(static_cast<std::uint64_t>(rate)) + "/s";
  if (done == 0 || total <= done) return fmt::format("{}  {}  {}", phase, size_text(done), speed);
  return fmt::format("{}  {}%  {} of {}  {}  ETA {}", phase, done * 100 / total, size_text(done),
                     size_text(total), speed,
                     duration_text(static_cast<double>(total - done) / rate));
}

std::uint64_t ProcessEnvironment::next() {
  const std::lock_guard lock(mutex_);
  return random_.next();
}

// The boot clock counts a suspended system, but after a paused virtual machine only the wall clock
// may show the gap. Overestimating is safe: a lock is given up early.
Duration ProcessEnvironment::elapsed() {
  const std::lock_guard lock(mutex_);
  const Duration boot = read_system_clock(CLOCK_BOOTTIME), wall = read_system_clock(CLOCK_REALTIME);
  const Duration by_boot = boot - std::exchange(last_boot_time_, boot);
  const Duration by_wall = wall - std::exchange(last_wall_time_, wall);
  elapsed_ += by_wall > by_boot + std::chrono::seconds(1) ? by_wall : by_boot;
  return elapsed_;
}

WallTime ProcessEnvironment::wall() const {
  return static_cast<WallTime>(read_system_clock(CLOCK_REALTIME) / std::chrono::microseconds(1));
}

bool ProcessEnvironment::was_interrupted() {
  if (!interrupted_) return false;
  static const auto noticed = std::chrono::steady_clock::now();
  return std::chrono::steady_clock::now() >= noticed + std::chrono::milliseconds(400);
}

void ProcessEnvironment::wait(Duration time) {
  constexpr Duration step = std::chrono::milliseconds(100);
  for (; time > Duration() && !interrupted_; time -= step)
    std::this_thread::sleep_for(std::min(time, step));
}

void ProcessEnvironment::erase_line() {
  if (std::exchange(drawn_, false)) redraw_line("");
}

void ProcessEnvironment::notify(const std::string& message) {
  const std::lock_guard lock(mutex_);
  erase_line();
  say(message);
}

void ProcessEnvironment::progress(const char* phase, std::uint64_t done, std::uint64_t total) {
  const std::lock_guard lock(mutex_);
  // The first phase is timed from the start of the operation.
  if (!phase_.empty() && (phase_ != phase || done < done_))
    phase_began_ = std::chrono::steady_clock::now();
  phase_ = phase;
  done_ = done;
  total_ = total;
}

void ProcessEnvironment::draw() {
  using namespace std::chrono_literals;
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  if (done_ == 0 || now < next_draw_ || asking_) return;
  const std::string line = backup_progress_line(
      phase_, done_, total_, std::chrono::duration<double>(now - phase_began_).count());
  drawn_ = is_terminal(STDERR_FILENO);
  next_draw_ = now + (drawn_ ? 200ms : 10'000ms);
  if (drawn_)
    redraw_line(line);
  else
    say(line);
}

bool ProcessEnvironment::confirm(const std::string& question) {
  asking_ = true;
  const bool yes = agreed(question);
  const std::lock_guard lock(mutex_);
  phase_began_ = std::chrono::steady_clock::now();
  asking_ = false;
  return yes;
}

void ProcessEnvironment::run(backup::DestinationLock* lock,
                             const std::function<void()>& operation) {
  SignalQueue signals;  // before the thread, which inherits the blocked signals
  phase_began_ = std::chrono::steady_clock::now();
  next_draw_ = phase_began_ + std::chrono::seconds(1);
  std::atomic<bool> finished = false;
  std::thread worker([&] {
    operation();
    finished = true;
  });
  // Not on this thread, which must take signals while the destination hangs.
  std::thread renewer([&] {
    for (; lock != nullptr && !finished; std::this_thread::sleep_for(std::chrono::milliseconds(20)))
      static_cast<void>(lock->keep());  // the operation's next step reports a lapse
  });
  while (!finished) {
    if (signals.wait(std::chrono::milliseconds(20)) == Signal::stop) {
      const bool again = interrupted_.exchange(true);
      if (!again) exit_unless_stopped_soon(lock != nullptr);
      if (asking_ && lock != nullptr) lock->release();
      if (again || asking_) net::end_process(failed);
      notify("stopping; interrupt again to exit at once");
    }
    draw();
  }
  worker.join();
  renewer.join();
  erase_line();
}

}  // namespace ouro::cli
