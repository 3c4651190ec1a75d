// A tenant that fills the nodes' queues just before faults.
#pragma once

#include "base/random.hpp"
#include "tests/node/check_log.hpp"
#include "tests/node/sim_transport.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

/// Sends bursts of concurrent batches and scans. It slows the event loops and the disks meanwhile,
/// so that few requests make lasting queues. Borrows its arguments.
class SaturatingTenant {
 public:
  /// It takes part in one seed of eleven, and otherwise does nothing.
  SaturatingTenant(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
      : cluster_(cluster),
        transport_(cluster),
        random_(seed * 43),
        log_(log),
        active_(seed % 11 == 6) {}

  /// In a cluster without faults. Without this call, its bucket is eventual.
  void create_strong_bucket();
  /// Works in the background, for about `time` at most.
  void start(const sim::Nemesis& nemesis, Duration time);
  /// The clients that `spawn` starts become a second tenant. Those that call a coordinator directly
  /// would otherwise have no class, and wait in no queue.
  void run_beside(const std::function<void()>& spawn) const;
  /// Waits until that has ended.
  void finish();
  /// Reads every key. The faults must have healed.
  void verify();

  /// The checks that must apply in a run of many seeds.
  static std::vector<std::string> checks();

 private:
  enum class Fate : std::uint8_t { unknown, stored, rejected };
  using Keys = std::set<std::string>;

  Task<void> work(const sim::Nemesis& nemesis, Instant end);
  Task<void> burst();
  Task<void> write_and_scan(std::size_t count);
  /// Checks the values. Nothing if a page failed.
  Task<std::optional<Keys>> scan(std::string prefix);
  std::string first_missing(const Keys& found) const;

  SimCluster& cluster_;
  SimTransport transport_;
  SeededRandom random_;
  CheckLog& log_;
  const bool active_;
  bool strong_ = false;
  std::map<std::string, Fate> fates_;
  SimTransport::Running work_;
};

}  // namespace ouro::node
