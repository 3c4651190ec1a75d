#include "api/monitoring/events/event_stream.hpp"

#include "runtime/coroutine.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration silence_max = 15s;
constexpr std::string_view retry = "retry: 2000\n\n";
constexpr std::string_view heartbeat = ": still here\n\n";

}  // namespace

EventStream::EventStream(EventHub& hub, Loop& loop, std::uint8_t topics)
    : hub_(hub), loop_(loop), topics_(topics), waiter_(loop.clock().make_timer()) {}

EventStream::~EventStream() {
  if (queue_) queue_->set_waiter(nullptr);
}

Task<Status> EventStream::begin(std::string last_id) {
  if (queue_) queue_->set_waiter(nullptr);
  queue_ = std::make_shared<EventQueue>(topics_);
  queue_->set_waiter(waiter_.get());
  return hub_.follow(queue_, loop_.executor(), std::move(last_id));
}

Task<Result<SharedBytes>> EventStream::next() {
  if (!std::exchange(begun_, true)) co_return SharedBytes(nullptr, retry);
  const Instant silent_until = loop_.clock().now() + silence_max;
  while (!ends_) {
    if (queue_->take_lost()) {
      // Everything from the beginning, on a queue that never held anything else.
      const Status again = co_await begin("lost");
      if (!again) co_return again.error();
      continue;
    }
    std::string events = queue_->take();
    if (!events.empty()) co_return SharedBytes(std::move(events));
    if (loop_.clock().now() >= silent_until) co_return SharedBytes(nullptr, heartbeat);
    co_await waiter_->wait_until(silent_until);
  }
  if (std::exchange(said_bye_, true)) co_return SharedBytes();
  co_return SharedBytes(event_text("bye", "{}"));
}

void EventStream::stop(HttpStop) {
  ends_ = true;
  waiter_->wake();
}

}  // namespace ouro::api
