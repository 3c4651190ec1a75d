// Ends long requests and streams when their caller loses access.
#pragma once

#include "api/http/caller.hpp"
#include "api/http/problem.hpp"
#include "runtime/http.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

namespace ouro::api {

struct AccessWatchList;
struct Call;

/// Calls `on_loss` once, within a fraction of a second after the caller's token is revoked or
/// expires, one of its grants is taken away, or the node's grants become stale. For use on the
/// request's loop; the callback runs there, never inside a call of this class.
class AccessWatch {
 public:
  AccessWatch(Caller caller, std::function<void()> on_loss);
  AccessWatch(const Call& call, std::function<void()> on_loss);
  ~AccessWatch();
  AccessWatch(const AccessWatch&) = delete;
  AccessWatch& operator=(const AccessWatch&) = delete;

  /// Why access is lost, by the newest grants; nothing if it is not. A loss is final.
  std::optional<Problem> problem() const;

  /// For AccessGate.
  void sweep();

 private:
  Caller caller_;
  std::function<void()> on_loss_;
  std::shared_ptr<AccessWatchList> list_;
  std::uint64_t id_ = 0;
  mutable std::optional<Problem> lost_;
};

/// Makes the response's stream end when the caller loses access. Server-sent events end with an
/// event "end". Any other stream is cut off, so that a part is not taken for the whole.
void guard_stream(HttpResponse& response, const Caller& caller);

}  // namespace ouro::api
