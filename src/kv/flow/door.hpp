// Is there room for another request, or is it better to say no at once?
#pragma once

#include "base/counters.hpp"
#include "kv/flow/tenant.hpp"
#include "runtime/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace ouro::kv {

/// Counts the requests inside and learns how many there may be. Pure; for one event loop. (Their
/// bodies' memory is bounded where they are read, in net/.)
///
/// What waits for its turn on the loop is not seen by anybody, but everything waits equally long:
/// so the loop's own timer tells. A queue that never runs empty for a tenth of a second is there to
/// stay (CoDel: Nichols and Jacobson 2012). That alone is no overload: clients that each wait for
/// an answer before they ask again make such a queue and lose nothing by it, and on a machine that
/// others use as well no refusal would shorten it. So as many are let in as will be answered soon,
/// by what was answered lately; only more than that are turned away, for they would wait in vain.
class Door {
 public:
  struct Limits {
    std::size_t requests = 16'384;
    Duration delay = std::chrono::milliseconds(15);  ///< That a queue may last.
    Duration soon = std::chrono::milliseconds(500);  ///< A tenth of what a request may take.
    std::size_t always = 256;                        ///< So many are never too many.
  };
  /// `refused` counts those who were turned away; it outlives the door.
  explicit Door(Counter& refused) : Door(refused, Limits()) {}
  Door(Counter& refused, Limits limits)
      : refused_(refused), limits_(limits), room_(limits.requests) {}

  /// May another come in? Costs next to nothing.
  bool open() const noexcept { return inside_ < room_; }
  /// The same for a tenant, which may be null. While others fill the room, it can still use half of
  /// an equal share.
  bool open_to(const Tenant* tenant) const noexcept {
    if (open()) return true;
    if (tenant == nullptr || inside_ >= room_ + room_ / 2) return false;
    return 2 * tenant->inside * std::max<std::size_t>(tenants_, 1) < room_;
  }
  /// Whether the tenant has more than an equal share of the room, and others want some.
  bool exceeds_share(const Tenant& tenant) const noexcept {
    return tenants_ > 1 && tenant.inside * tenants_ > room_;
  }
  /// The number of tenants that have recently sent requests.
  void set_tenants(std::size_t tenants) { tenants_ = tenants; }
  /// Counts one who may not.
  void turn_away() { refused_.add(); }

  /// Lives as long as a request that was let in.
  class Visit {
   public:
    explicit Visit(Door& door, Tenant* tenant = nullptr) : door_(door), tenant_(tenant) {
      ++door_.inside_;
      if (tenant_ != nullptr) ++tenant_->inside;
    }
    ~Visit() {
      --door_.inside_;
      if (tenant_ != nullptr) --tenant_->inside;
      ++door_.answered_;
    }
    Visit(const Visit&) = delete;
    Visit& operator=(const Visit&) = delete;

   private:
    Door& door_;
    Tenant* tenant_;
  };

  /// The loop came to a timer `late` after it was due. To be told a few times in each interval.
  void turn(Instant now, Duration late) {
    shortest_ = std::min(shortest_, late);
    ++looks_;
    // One look may have met a single request that took long.
    if (begun_ == Instant()) begun_ = now;
    if (now - begun_ < interval || looks_ < looks_least) return;
    const bool queue_stays = shortest_ > limits_.delay;
    per_second_ = queue_stays ? answered_lately(now) : 0;
    const double soon = per_second_ * std::chrono::duration<double>(limits_.soon).count();
    const std::size_t wanted = queue_stays
                                   ? std::max(limits_.always, static_cast<std::size_t>(soon))
                                   : room_ + room_ / 8 + 1;
    room_ = std::min(limits_.requests, wanted);
    shortest_ = Duration::max();
    answered_ = looks_ = 0;
    begun_ = now;
  }
  static constexpr Duration interval = std::chrono::milliseconds(100);

  std::size_t room() const noexcept { return room_; }

 private:
  static constexpr std::size_t looks_least = 3;

  /// Answers in a second. What was let in together is answered together, so that one interval says
  /// little once others came before it.
  double answered_lately(Instant now) const {
    const double seconds = std::chrono::duration<double>(now - begun_).count();
    const double rate = static_cast<double>(answered_) / seconds;
    if (per_second_ == 0) return rate;
    return per_second_ + (rate - per_second_) * std::min(1.0, seconds);
  }

  Counter& refused_;
  Limits limits_;
  std::size_t room_;
  std::size_t inside_ = 0;
  std::size_t tenants_ = 0;
  std::size_t answered_ = 0;  // in this interval
  std::size_t looks_ = 0;     // of turn() in it
  double per_second_ = 0;     // answered lately; 0 while there is no queue
  Duration shortest_ = Duration::max();
  Instant begun_{};  // the interval
};

}  // namespace ouro::kv
