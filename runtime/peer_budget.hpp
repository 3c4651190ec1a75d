// The budgets of a peer connection, shared by the real transport and the simulated one.
#pragma once

#include <cstddef>

namespace ouro {

/// Parked requests (Message::parks) on one connection. The caller and the server both enforce it.
constexpr std::size_t parked_requests_max = 32'768;

struct ServedLimits {
  std::size_t working_max = 1024;
  std::size_t working_bytes_max = std::size_t{64} << 20;  ///< Including unwritten replies.
  std::size_t parked_max = parked_requests_max;
  std::size_t parked_bytes_max = std::size_t{64} << 20;
};

/// Counts the requests in progress on one accepted connection. Working requests end soon, so a
/// connection with too many of them is not read. Parked requests may wait for a message behind
/// them, so one too many is refused and reading goes on. Pure.
class ServedBudget {
 public:
  struct Request {
    std::size_t size = 0;
    bool parks = false;
  };

  explicit ServedBudget(ServedLimits limits = {}) : limits_(limits) {}

  /// Whether to read another request while `unwritten` bytes of replies are queued.
  bool has_room(std::size_t unwritten) const {
    return working_.count < limits_.working_max &&
           working_.bytes + unwritten < limits_.working_bytes_max;
  }

  /// Counts a request that was read. False if it must be refused with busy instead.
  bool admit(Request request) {
    if (request.parks && !may_park(request.size)) return false;
    Usage& usage = request.parks ? parked_ : working_;
    ++usage.count;
    usage.bytes += request.size;
    return true;
  }

  /// An admitted request has ended.
  void release(Request request) {
    Usage& usage = request.parks ? parked_ : working_;
    --usage.count;
    usage.bytes -= request.size;
  }

 private:
  struct Usage {
    std::size_t count = 0;
    std::size_t bytes = 0;
  };

  /// Small requests are bounded by their number alone, so that large ones cannot shut them out.
  bool may_park(std::size_t size) const {
    if (parked_.count >= limits_.parked_max) return false;
    return size <= limits_.parked_bytes_max / limits_.parked_max ||
           parked_.bytes + size <= limits_.parked_bytes_max;
  }

  ServedLimits limits_;
  Usage working_;
  Usage parked_;
};

}  // namespace ouro
