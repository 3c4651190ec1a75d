// Which calls to a peer still wait for their answer.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"
#include "runtime/idle_timeout.hpp"
#include "runtime/message.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

namespace ouro::net {

/// A table of at most `limit` working calls and `parked_limit` parked ones. A stream number names a
/// place in the table and how often the place was used, so that a late answer finds nothing instead
/// of another call. Pure; for one thread.
class PendingCalls {
 public:
  using Done = std::move_only_function<void(Result<Message>)>;

  explicit PendingCalls(std::size_t limit, std::size_t parked_limit = 0)
      : limit_(limit), parked_limit_(parked_limit) {}

  std::size_t size() const noexcept { return size_; }
  bool full(bool parks = false) const noexcept {
    return parks ? parked_ == parked_limit_ : size_ - parked_ == limit_;
  }

  /// Adds a call whose request begins at `position` of the connection's stream and returns its
  /// stream number. Only when not full(parks).
  std::uint64_t add(Instant deadline, std::uint64_t position, Done done, bool parks = false);

  /// Replaces the deadline of a pending call.
  void set_idle_timeout(std::uint64_t stream, const IdleTimeout& timeout, Instant now);
  bool has_idle_timeouts() const noexcept { return with_idle_timeout_ > 0; }

  /// The call that `stream` names, which ends with it; empty if there is none any more.
  Done take(std::uint64_t stream);

  /// Ends the calls whose deadline is not after `now`, and those whose idle timeout expires with
  /// `progress`.
  std::vector<Done> take_expired(Instant now, const ConnectionProgress& progress = {});

  /// Ends the calls that have no idle timeout.
  std::vector<Done> take_with_deadline();

  /// Ends all. What began at `written_end` or after it was never written to the socket.
  struct Lost {
    Done done;
    bool perhaps_written;
  };
  std::vector<Lost> take_all(std::uint64_t written_end);

  /// No call ends before this. Instant::max() when there is none; may be early.
  Instant earliest_deadline() const noexcept { return earliest_; }

 private:
  struct Call {
    std::uint64_t stream = 0;
    Instant deadline;  // with an idle timeout: of its next sample
    std::optional<IdleTimeout> idle;
    std::uint64_t position = 0;
    bool parks = false;
    Done done;  // empty: the place is free
  };

  Done release(std::size_t place);

  const std::size_t limit_;
  const std::size_t parked_limit_;
  std::size_t size_ = 0;
  std::size_t parked_ = 0;             // of size_
  std::size_t with_idle_timeout_ = 0;  // of size_
  std::uint64_t uses_ = 0;
  std::deque<Call> calls_;
  std::vector<std::size_t> free_;
  Instant earliest_ = Instant::max();
};

}  // namespace ouro::net
