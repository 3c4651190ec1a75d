// What one client still has to be told.
#pragma once

#include "api/monitoring/events/event_log.hpp"
#include "runtime/clock.hpp"

#include <atomic>
#include <cstddef>
#include <deque>
#include <string>
#include <utility>

namespace ouro::api {

/// Filled by posts from the hub's loop, emptied by its client's stream: all but on_its_way is for
/// use on the client's loop only. Bounded: a client that is too slow loses everything and is told
/// so.
class EventQueue {
 public:
  static constexpr std::size_t count_max = 256;
  static constexpr std::size_t bytes_max = std::size_t{1} << 20;

  explicit EventQueue(std::uint8_t topics) : topics_(topics) {}

  /// Woken by each event; null once the client's stream is gone.
  void set_waiter(Timer* waiter) { waiter_ = waiter; }

  void push(const Event& event) {
    if ((topics_ & static_cast<std::uint8_t>(event.topic)) == 0 || lost_) return;
    events_.push_back(event);
    bytes_ += event.text->size();
    if (events_.size() > count_max || bytes_ > bytes_max) lose();
    if (waiter_ != nullptr) waiter_->wake();
  }
  void lose() {
    events_.clear();
    bytes_ = 0;
    lost_ = true;
  }

  /// Whether events were lost since the last call.
  bool take_lost() { return std::exchange(lost_, false); }
  /// All that waits, as one text; empty: nothing does.
  std::string take() {
    std::string all;
    all.reserve(bytes_);
    for (const Event& event : events_) all += *event.text;
    events_.clear();
    bytes_ = 0;
    return all;
  }

  std::atomic<std::size_t> on_its_way = 0;  ///< Posts that have not run yet.

 private:
  const std::uint8_t topics_;
  std::deque<Event> events_;
  std::size_t bytes_ = 0;
  bool lost_ = false;
  Timer* waiter_ = nullptr;
};

}  // namespace ouro::api
