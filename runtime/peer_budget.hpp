// The budgets of a peer connection, shared by the real transport and the simulated one.
#pragma once

#include "base/work_class.hpp"

#include <cstddef>
#include <map>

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
/// them, so one too many is refused and reading goes on. So is a working request
/// of a tenant that fills the limits beside others, which have a quarter more. Pure.
class ServedBudget {
 public:
  struct Request {
    std::size_t size = 0;
    bool parks = false;
    WorkClass of = current_work_class;
  };

  explicit ServedBudget(ServedLimits limits = {}) : limits_(limits) {}

  /// Whether to read another request while `unwritten` bytes of replies are queued.
  bool has_room(std::size_t unwritten) const {
    const std::size_t quarters = shared_for_ > 0 ? 5 : 4;
    return working_.count < limits_.working_max * quarters / 4 &&
           working_.bytes + unwritten < limits_.working_bytes_max * quarters / 4;
  }

  /// Counts a request that was read. False if it must be refused with busy instead.
  bool admit(Request request) {
    if (request.parks && !may_park(request.size)) return false;
    if (is_tenant(request.of) && !admit_tenant(request)) return false;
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
    if (request.parks || !is_tenant(request.of)) return;
    const auto own = tenants_.find(request.of);
    own->second.bytes -= request.size;
    if (--own->second.count == 0 && tenants_.size() > 1) tenants_.erase(own);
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

  bool admit_tenant(Request request) {
    const WorkClass last = std::exchange(last_tenant_, request.of);
    if (last != request.of && last != WorkClass::none) shared_for_ = 16 * limits_.working_max;
    if (request.parks) return true;
    Usage& own = tenants_[request.of];
    if (shared_for_ > 0) --shared_for_;
    if (own.count >= limits_.working_max || own.bytes >= limits_.working_bytes_max) return false;
    ++own.count;
    own.bytes += request.size;
    return true;
  }

  ServedLimits limits_;
  Usage working_;
  Usage parked_;
  std::map<WorkClass, Usage> tenants_;  // of working_
  WorkClass last_tenant_ = WorkClass::none;
  std::size_t shared_for_ = 0;  // requests, until the last tenant counts as alone
};

}  // namespace ouro
