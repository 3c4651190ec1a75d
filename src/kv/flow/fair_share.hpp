// Decides which tenants are heavy, and how fast those that are users may go. Pure.
//
// A tenant is a user, or a bucket for requests without one. Its requests queue in the event loops
// of all replicas, where they can no longer be reordered or refused without harm. So the nodes
// report their queues to the node that admits the requests, and the heavy tenants wait there.
// A heavy tenant begins one slice of work in each turn of the loop, which leaves no CPU idle.
// Pacing does, so it applies only to users: the buckets of a cluster without users have one owner.
// See docs/internals/flow-control.md.
#pragma once

#include "runtime/clock.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ouro::kv {

/// Work is counted in bytes of values. An operation counts like this many.
constexpr std::uint64_t operation_work = 4096;
/// The operations that a heavy tenant may begin in one turn of a loop.
constexpr std::size_t slice_operations = 256;

/// The load on an event loop, a node or a cluster.
struct LoadReport {
  std::map<std::string, double, std::less<>> tenants{};  ///< Work, in operations per second.
  double queued = 0;  ///< The fraction of the time for which the busiest loop has a queue.

  void add(const LoadReport& other);
  /// Keeps the `count` heaviest and the `count` lightest tenants.
  void trim(std::size_t count);
  /// Whether some tenant does enough work to delay others.
  bool has_heavy_tenant() const;
};

/// The admission state of one tenant on one event loop.
struct Tenant {
  std::size_t inside = 0;   ///< Requests in progress.
  std::uint64_t turns = 0;  ///< Requests and pages of streams that began in this window.
  std::uint64_t work = 0;   ///< In this window.
  double turn_rate = 0;     ///< Recent turns per second.
  double work_rate = 0;     ///< Recent operations per second.
  Duration spacing{};       ///< Between two turns; zero unless it is paced.
  Instant next_turn{};
  bool is_user = false;
  bool is_heavy = false;
  /// The operations of a slice that one turn takes. 0 if the tenant never waits for a turn.
  std::size_t turn_size = 0;

  bool is_paced() const { return spacing != Duration(); }
  bool takes_turns() const { return turn_size != 0; }
  bool is_active() const;
  /// Ends its slicing and pacing.
  void set_light();
  /// When a request that arrives now may begin: in its turn, but after `wait_max` at the latest.
  Instant reserve_turn(Instant now, Duration wait_max);
  /// Updates the rates at the end of a window of this length.
  void end_window(Duration length);
};

/// The pacing of one event loop. All heavy users get the same rate, which gives max-min fairness.
class FairShare {
 public:
  static constexpr Duration window = std::chrono::milliseconds(250);
  using Tenants = std::map<std::string, Tenant*>;

  /// The loop ran a timer `late` after it was due.
  void sample(Duration late);
  /// The report of this loop.
  LoadReport report(const Tenants& tenants) const;
  /// Once in a window: sets the turns of the loop's tenants. `cluster` includes this loop.
  void adjust(Instant now, const Tenants& tenants, const LoadReport& cluster);

 private:
  void pace(Instant now, const std::vector<Tenant*>& users, double queued);

  double queued_ = 0;
  double rate_ = 0;       // of each heavy tenant, in operations per second; 0: none is paced
  double full_rate_ = 0;  // of the heaviest one without pacing
  Instant probe_at_{};    // pacing then pauses, to measure full_rate_ again
};

}  // namespace ouro::kv
