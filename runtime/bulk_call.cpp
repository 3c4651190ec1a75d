#include "runtime/bulk_call.hpp"

#include "base/check.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro {

void set_idle_timeout(Message& request, Duration timeout) {
  using Milliseconds = decltype(request.idle_timeout);
  request.idle_timeout = std::chrono::ceil<Milliseconds>(
      std::clamp<Duration>(timeout, Milliseconds(1), Milliseconds::max()));
}

Task<Result<Message>> call_bulk(Peers& peers, Clock& clock, BulkCall call, Message request) {
  check(call.cancelled != nullptr);
  set_idle_timeout(request, call.idle_timeout);
  const auto inbox = std::make_shared<Inbox<Result<Message>>>(clock);
  peers.send(call.peer, call.lane, std::move(request), clock.now() + call.idle_timeout,
             [weak = std::weak_ptr(inbox)](Result<Message> response) {
               if (const auto waiting = weak.lock()) waiting->send(std::move(response));
             });
  do {
    co_await inbox->wait(clock.now() + bulk_cancel_interval);
    if (inbox->peek() != nullptr) co_return inbox->take();
  } while (!call.cancelled());
  co_return Error{ErrorCode::closed, "the request to a peer was cancelled"};
}

}  // namespace ouro
