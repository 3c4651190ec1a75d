// How long threads run, and how long they wait for a core, by the kernel's schedstat.
#pragma once

#include "bench/serve/runner.hpp"

#include <sys/types.h>

#include <fstream>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ouro::bench {

/// Samples the threads that the nodes have at its construction, the calling thread, and the
/// machine. Times are in seconds, on the caller's clock. For one thread.
class CoreWaits {
 public:
  using Interval = std::pair<double, double>;

  explicit CoreWaits(const std::vector<pid_t>& nodes);

  /// Does nothing within 25 ms of the previous sample.
  void sample(double now);

  /// As shares of the intervals' total length: "n1/loop-0/running" and "n1/loop-0/waiting", the
  /// same for "generator" and summed for each other kind of thread, such as "n1/commit", and the
  /// cores that were "machine/idle" or "machine/stolen" by the hypervisor.
  Figures shares(std::span<const Interval> intervals) const;

 private:
  struct Thread {
    std::string name;
    std::ifstream schedstat;
    double running_ns = 0, waiting_ns = 0;
  };

  double value_at(const std::vector<double>& series, double time) const;

  std::vector<Thread> threads_;
  std::vector<double> times_;
  std::map<std::string, std::vector<double>> totals_;  // at each of those times
};

/// The largest share that one event loop waited, from CoreWaits::shares().
double longest_loop_wait(const Figures& shares);

}  // namespace ouro::bench
