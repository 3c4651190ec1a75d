// Runs a backup operation in this process: real time, signals and progress on standard error.
#pragma once

#include "backup/destination_lock.hpp"
#include "backup/environment.hpp"
#include "net/os/system_random.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

namespace ouro::cli {

/// "backing up  42%  1.0 GiB of 2.4 GiB  85.3 MiB/s  ETA 17.0 s". `total` is an estimate.
std::string backup_progress_line(const std::string& phase, std::uint64_t done, std::uint64_t total,
                                 double seconds);

class ProcessEnvironment final : public backup::Environment {
 public:
  std::uint64_t next() override;
  Duration elapsed() override;
  WallTime wall() const override;
  void wait(Duration time) override;
  bool interrupted() override { return interrupted_; }
  /// True a moment after interrupted(). A request that locks a bucket can finish in between, so
  /// that the unlocking does not overtake it.
  static bool was_interrupted();
  void notify(const std::string& message) override;
  void progress(const char* phase, std::uint64_t done, std::uint64_t total) override;

  /// Runs `operation` on another thread, and meanwhile renews the lock, if any, and shows progress.
  /// The first SIGINT or SIGTERM asks the operation to stop. The process ends within two seconds of
  /// it, or at a second signal. Call from the main thread.
  void run(backup::DestinationLock* lock, const std::function<void()>& operation);

  /// Asks the user. For the operation's thread.
  bool confirm(const std::string& question);

 private:
  void draw();
  void erase_line();

  static inline std::atomic<bool> interrupted_ = false;  // signals come to the whole process
  std::atomic<bool> asking_ = false;

  std::mutex mutex_;  // guards the rest
  net::SystemRandom random_;
  Duration elapsed_{}, last_boot_time_{}, last_wall_time_{};
  std::string phase_;
  std::uint64_t done_ = 0, total_ = 0;
  std::chrono::steady_clock::time_point phase_began_, next_draw_;
  bool drawn_ = false;
};

}  // namespace ouro::cli
