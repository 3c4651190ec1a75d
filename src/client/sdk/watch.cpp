#include <ouro/sdk/watch.hpp>

#include "client/sdk/expiry.hpp"
#include "client/sdk/json_codec.hpp"
#include "client/sdk/target.hpp"
#include "client/sdk/transport.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sdk {
namespace {

// A shorter poll may end before the node has heard from the replicas.
constexpr Milliseconds poll_time_min{100};
// Bounds the time that it takes to notice a node that hangs.
constexpr Milliseconds poll_time_max = std::chrono::seconds(10);
constexpr Milliseconds reconnect_pause{500};

Failure watch_closed() {
  return {Failure::Kind::not_applied, "watch_closed", "the watch or its client was closed"};
}

bool is_outage(const Failure& failure) {
  if (failure.status == 0)
    return failure.code == "unreachable" || failure.code == "connection_lost" ||
           failure.code == "timeout";
  return failure.status == 408 || failure.status == 421 || failure.status == 429 ||
         failure.status >= 500;
}

bool is_mark(const Event& event) {
  return event.kind == Event::Kind::listed || event.kind == Event::Kind::resolved;
}

}  // namespace

Watch::Watch(std::shared_ptr<Transport> transport, std::string target, const WatchOptions& options)
    : transport_(std::move(transport)),
      target_(std::move(target)),
      client_closes_(transport_->closes()),
      after_events_(options.since_time ? commit_time_text(*options.since_time) : options.since),
      marks_(options.marks),
      reconnect_(options.reconnect),
      copying_(options.since == "0") {}

bool Watch::closed() const { return *closed_ || transport_->closes() != client_closes_; }

Outcome<std::optional<Event>> Watch::next(Milliseconds wait) {
  if (closed()) return watch_closed();
  const TimePoint start = std::chrono::steady_clock::now();
  wait = std::max(wait, Milliseconds());
  Milliseconds left = wait;
  while (events_.empty() && ended_.empty()) {
    const Outcome<void> polled = poll(std::clamp(left, poll_time_min, poll_time_max));
    if (!polled && reconnect_ && is_outage(polled.error())) {
      back_off(1, TimePoint::max(), std::min(left, reconnect_pause));
    } else if (!polled) {
      Failure failure = polled.error();
      // The first poll was valid, so the bucket has changed between two polls.
      if (failure.code == "invalid_argument") failure.code = "watch_ended";
      return failure;
    }
    left = wait - std::chrono::ceil<Milliseconds>(std::chrono::steady_clock::now() - start);
    if (left <= Milliseconds()) break;
  }
  if (events_.empty() && !ended_.empty())
    return Failure{Failure::Kind::not_applied, "watch_ended", ended_};
  if (events_.empty()) return std::optional<Event>();
  std::optional<Event> event = std::move(events_.front());
  events_.pop_front();
  return event;
}

Outcome<void> Watch::poll(Milliseconds wait) {
  Request request{.target = target_, .hold = wait, .long_poll = true, .sends_timeout = false};
  add_parameter(request.target, "timeout", std::to_string(wait.count()));
  add_parameter(request.target, "since", after_events_);
  if (marks_ || copying_) add_parameter(request.target, "marks", "1");
  request.cancelled = [this] { return closed(); };
  const Outcome<Response> response = transport_->send(request);
  if (closed()) return watch_closed();
  if (!response) return response.error();
  Outcome<WatchPage> page = decode_watch_page(response->body);
  if (!page) return page.error();
  events_ = std::move(page->events);
  if (std::ranges::count(events_, Event::Kind::listed, &Event::kind) > 0) copying_ = false;
  if (!marks_) std::erase_if(events_, is_mark);
  before_events_ = std::exchange(after_events_, std::move(page->cursor));
  ended_ = std::move(page->ended);
  return {};
}

}  // namespace ouro::sdk
