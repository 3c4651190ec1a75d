// May new clients be sent to this node? And when it ends: have those that it had gone elsewhere?
#pragma once

#include "api/http/node_fault.hpp"
#include "base/published.hpp"
#include "runtime/clock.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

/// Answers those who ask whether the node is ready, and knows whether they heard that it is not any
/// more. For all loops.
class Readiness {
 public:
  /// Why it is not, each a sentence; empty: it is.
  std::vector<std::string> problems(Instant now) {
    const Instant before = asked_.exchange(now);
    interval_.store(before == Instant{} ? Duration{} : now - before);
    if (!retired_.load()) return blocking_faults();
    Instant nobody{};
    told_.compare_exchange_strong(nobody, now);
    return {"the node is shutting down"};
  }

  /// Replaces what the node has found wrong with itself. For one thread.
  void set_faults(std::vector<api::NodeFault> faults) {
    faults_.publish(std::make_shared<const std::vector<api::NodeFault>>(std::move(faults)));
  }
  std::vector<api::NodeFault> faults() const {
    const auto faults = faults_.share();
    return faults ? *faults : std::vector<api::NodeFault>();
  }

  /// The faults among problems(). A call does not count as a probe.
  std::vector<std::string> blocking_faults() const {
    std::vector<std::string> texts;
    for (const api::NodeFault& fault : faults())
      if (fault.blocks_serving) texts.push_back("the node " + fault.text);
    return texts;
  }

  void retire() { retired_.store(true); }
  bool retires() const { return retired_.load(std::memory_order_relaxed); }

  /// A client was answered, after retire().
  void served(Instant now) { served_.store(now); }

  /// Whoever asks regularly was told since retire(), and its clients are gone: none came for a
  /// moment, or they stay whatever they are told. Nobody asks if the next question is overdue.
  bool was_told(Instant now) const {
    const Instant told = told_.load();
    if (told != Instant{})
      return now - std::max(told, served_.load()) >= time_to_turn || now - told >= patience;
    const Duration interval = std::min<Duration>(interval_.load(), std::chrono::seconds(10));
    const Duration lateness = interval == Duration{} ? interval : std::max(interval, lateness_min);
    return now - asked_.load() > interval + lateness;
  }

 private:
  static constexpr Duration time_to_turn = std::chrono::milliseconds(500);
  /// A prober with a short interval can miss several on a busy machine.
  static constexpr Duration lateness_min = std::chrono::seconds(1);
  static constexpr Duration patience = std::chrono::seconds(3);

  Published<std::vector<api::NodeFault>> faults_;
  std::atomic<bool> retired_ = false;
  std::atomic<Instant> told_ = Instant{};    // when first
  std::atomic<Instant> served_ = Instant{};  // when last
  std::atomic<Instant> asked_ = Instant{};
  std::atomic<Duration> interval_ = Duration{};  // between the last two questions
};

}  // namespace ouro::node
