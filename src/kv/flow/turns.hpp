// Who may go on, and who waits for a moment?
#pragma once

#include "runtime/clock.hpp"
#include "runtime/inbox.hpp"

#include <cstddef>
#include <deque>
#include <memory>

namespace ouro::kv {

/// Room for so much work at the same time. What finds none waits in line, for a client that is
/// refused comes back at once and costs more than one that waits; what would wait in vain is
/// refused. For one event loop. Borrows the clock.
class Turns {
 public:
  Turns(Clock& clock, std::size_t room, std::size_t waiting_max)
      : clock_(clock), room_(room), waiting_max_(waiting_max) {}

  /// Lives as long as the work.
  class Turn {
   public:
    Turn(Turns& turns, std::size_t size) : turns_(turns), size_(size) {}
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    /// To be awaited once, before the work. False: too many wait already, or it did not come in
    /// time. Work larger than all the room goes alone.
    Task<bool> comes(Instant deadline);

   private:
    Turns& turns_;
    std::size_t size_;
    bool here_ = false;
  };

  std::size_t used() const noexcept { return used_; }
  std::size_t waiting() const noexcept { return line_.size(); }

 private:
  struct Waiting {
    std::size_t size;
    std::shared_ptr<Inbox<bool>> called;
  };

  bool fits(std::size_t size) const { return used_ == 0 || used_ + size <= room_; }
  void call_next();

  Clock& clock_;
  std::size_t room_;
  std::size_t waiting_max_;
  std::size_t used_ = 0;
  std::deque<Waiting> line_;
};

}  // namespace ouro::kv
