// The body of GET /v1/events: events as they come, for one client.
#pragma once

#include "api/monitoring/events/event_hub.hpp"
#include "api/monitoring/events/event_queue.hpp"
#include "runtime/http.hpp"
#include "runtime/world.hpp"

#include <memory>

namespace ouro::api {

/// For use on its client's loop. Says something every 15 seconds, so that a connection that is gone
/// is noticed. Borrows hub and loop.
class EventStream final : public HttpBodySource {
 public:
  EventStream(EventHub& hub, Loop& loop, std::uint8_t topics);
  ~EventStream() override;
  EventStream(const EventStream&) = delete;
  EventStream& operator=(const EventStream&) = delete;

  /// Before the first next(). Error busy: too many follow already.
  Task<Status> begin(std::string last_id);

  Task<Result<SharedBytes>> next() override;
  void stop(HttpStop reason) override;

 private:
  EventHub& hub_;
  Loop& loop_;
  const std::uint8_t topics_;
  std::unique_ptr<Timer> waiter_;
  std::shared_ptr<EventQueue> queue_;
  bool begun_ = false;
  bool ends_ = false;
  bool said_bye_ = false;
};

}  // namespace ouro::api
