// Hedged requests (Dean and Barroso, "The Tail at Scale") that do not block the caller.
#pragma once

#include "client/sdk/transport.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace ouro::sdk {

/// Repeats a request on one node after the other until one responds. Each attempt has a detached
/// thread, so one that hangs delays nothing; at most one per `hedge_after` of its timeout hangs at
/// a time. Times are on the caller's clock. One thread may use the object.
class HedgedCall {
 public:
  struct Response {
    client::Answer answer;
    Milliseconds sent;  ///< When the attempt began.
  };

  /// A silent attempt is joined by the next after `hedge_after`. Each attempt's thread calls `wake`
  /// when poll() has work, even if the object no longer exists.
  HedgedCall(Transport transport, Request request, Milliseconds hedge_after,
             std::function<void()> wake);

  /// Starts an attempt if one is due. Returns the first response other than a 5xx or 429; later
  /// calls of the transport begin with its node.
  std::optional<Response> poll(Milliseconds now);
  /// When poll() will start the next attempt.
  Milliseconds next_attempt() const { return next_attempt_; }

  std::size_t attempts() const { return started_; }
  /// Whether no attempt has sent the request, after each node was tried.
  bool is_unreachable() const { return unsent_ == started_ && unsent_ >= nodes_.size(); }
  Result<client::Answer> last_failure() const {
    return failure_.value_or(Error{ErrorCode::timeout, "no node responded in time"});
  }

 private:
  struct Attempt;
  void start_attempt(Milliseconds now);

  Transport transport_;
  std::vector<client::Endpoint> nodes_;
  Request request_;
  Milliseconds hedge_after_;
  std::function<void()> wake_;
  std::vector<std::shared_ptr<Attempt>> running_;
  std::size_t started_ = 0;
  std::size_t unsent_ = 0;
  Milliseconds next_attempt_{};
  std::optional<Result<client::Answer>> failure_;
};

}  // namespace ouro::sdk
