// Sends requests to several nodes and collects the responses. For source files only: it has
// coroutines.
#pragma once

#include "cluster/call.hpp"
#include "runtime/inbox.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

namespace ouro::cluster {

/// When FanOut::wait() returns early, and what it does about late requests.
struct WaitPolicy {
  /// Called at the start and after each response or hedge. True ends the wait. It may take
  /// responses and send further requests.
  std::function<bool()> done{};
  Instant until = Instant::max();
  /// Called once for each request that has been pending for `hedge_delay`, so that the caller can
  /// ask another replica. The first request continues, because starting again would only add load.
  std::function<void(NodeId node, std::size_t request)> hedge{};
  Duration hedge_delay{};
  /// Must be requested on the FanOut's loop.
  std::stop_token stop{};
};

/// One scatter-gather round. The caller chooses the nodes and merges the replies. For use on one
/// loop. Requests run in the nursery and may outlive the FanOut, which then discards their replies.
template <class Reply>
class FanOut {
 public:
  struct Response {
    NodeId node{};
    std::size_t request = 0;  ///< Counts from 0, in the order of sending.
    Result<Reply> reply;
  };
  using Responses = std::vector<Response>;
  struct Pending {
    NodeId node{};
    std::size_t request = 0;
    Instant sent{};
    bool hedged = false;
  };

  /// No wait lasts beyond `deadline`.
  FanOut(Loop& loop, Nursery& nursery, NodeId self, Instant deadline)
      : loop_(loop),
        nursery_(nursery),
        self_(self),
        deadline_(deadline),
        inbox_(std::make_shared<Arrivals>(loop.clock())) {}

  /// Sends a typed request. This node is served by `handler(request, deadline)`, the function that
  /// serve() calls for a peer, without encoding.
  template <PeerRequest Request, class Handler>
  void send(NodeId node, PeerLane lane, Request request, const Handler& handler) {
    if (node == self_) return start(node, handler(std::move(request), deadline_));
    start(node, call(loop_.peers(), node, lane, request, deadline_));
  }
  /// Starts any other exchange with `node`. A node may have several. If the nursery is closed, the
  /// reply is the error closed.
  void start(NodeId node, Task<Result<Reply>> exchange) {
    if (nursery_.ticket()) {
      pending_.push_back({node, sent_, loop_.clock().now()});
      nursery_.spawn(deliver(node, sent_++, std::move(exchange), inbox_));
    } else {
      responses_.push_back({node, sent_++, Error{ErrorCode::closed, "this node is shutting down"}});
    }
  }

  /// Receives responses until none is pending, the deadline passes, or `policy` ends the wait. May
  /// be called again. `policy` must outlive the task.
  Task<void> wait(const WaitPolicy& policy) {
    const std::stop_callback wake(policy.stop, [this] { inbox_->send(std::nullopt); });
    const Instant until = std::min(policy.until, deadline_);
    while (!(policy.done && policy.done()) && !pending_.empty()) {
      const auto oldest = std::ranges::find(pending_, false, &Pending::hedged);
      const bool may_hedge = policy.hedge && oldest != pending_.end();
      const Instant next = may_hedge ? std::min(until, oldest->sent + policy.hedge_delay) : until;
      while (inbox_->peek() == nullptr && loop_.clock().now() < next) co_await inbox_->wait(next);
      if (inbox_->peek() != nullptr) {
        std::optional<Response> response = inbox_->take();
        if (!response) break;
        receive(*std::move(response));
      } else if (next < until) {
        hedge_oldest(policy);
      } else {
        break;
      }
    }
  }
  /// Waits for all responses until the deadline, and returns finish().
  Task<Responses> collect() {
    const WaitPolicy for_all;
    co_await wait(for_all);
    co_return finish();
  }

  /// Those that were received and not taken, in order of arrival.
  const Responses& responses() const { return responses_; }
  Responses take() { return std::exchange(responses_, {}); }
  /// take(), followed by the error timeout for each pending request. Ends the round.
  Responses finish() {
    for (const Pending& late : std::exchange(pending_, {}))
      responses_.push_back(
          {late.node, late.request, Error{ErrorCode::timeout, "no response in time"}});
    return take();
  }
  /// In the order of sending.
  const std::vector<Pending>& pending() const { return pending_; }
  /// Whether a response that was not taken is this error.
  bool has_error(ErrorCode code) const {
    return std::ranges::any_of(responses_, [code](const Response& response) {
      return !response.reply && response.reply.error().code == code;
    });
  }

 private:
  using Arrivals = Inbox<std::optional<Response>>;  // an empty message stops the wait

  static Task<void> deliver(NodeId node, std::size_t request, Task<Result<Reply>> exchange,
                            std::shared_ptr<Arrivals> inbox) {
    Result<Reply> reply = co_await std::move(exchange);
    inbox->send(Response{node, request, std::move(reply)});
  }

  void receive(Response response) {
    std::erase_if(pending_, [&](const Pending& sent) { return sent.request == response.request; });
    responses_.push_back(std::move(response));
  }

  void hedge_oldest(const WaitPolicy& policy) {
    Pending& oldest = *std::ranges::find(pending_, false, &Pending::hedged);
    oldest.hedged = true;
    policy.hedge(oldest.node, oldest.request);
  }

  Loop& loop_;
  Nursery& nursery_;
  NodeId self_;
  Instant deadline_;
  std::shared_ptr<Arrivals> inbox_;
  std::size_t sent_ = 0;
  std::vector<Pending> pending_;
  Responses responses_;
};

}  // namespace ouro::cluster
