// Which events were told lately, so that a client that lost its connection goes on where it was?
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// What a client may ask for, as bits.
enum class Topic : std::uint8_t { overview = 1, metrics = 2, events = 4 };

/// As it goes over the wire (text/event-stream), shared by all who are told.
struct Event {
  Topic topic = Topic::overview;
  std::shared_ptr<const std::string> text;
};

/// "event: NAME", "data: DATA" and, if it is not empty, "id: ID". `data` has one line, with or
/// without its end.
std::string event_text(std::string_view name, std::string_view data, std::string_view id = {});

class EventLog {
 public:
  static constexpr std::size_t count_max = 256;
  static constexpr std::size_t bytes_max = std::size_t{1} << 20;

  /// `run` names this run of this node: its ids mean nothing to any other.
  explicit EventLog(std::string run) : run_(std::move(run)) {}

  Event add(Topic topic, std::string_view name, std::string_view data);
  /// Of the newest event.
  std::string last_id() const { return run_ + ":" + std::to_string(next_ - 1); }
  /// What came after the event `id`; nothing if that is not known any more, or never was.
  std::optional<std::vector<Event>> since(std::string_view id) const;

 private:
  std::string run_;
  std::uint64_t next_ = 1;
  std::deque<Event> events_;  // the last has the number next_ - 1
  std::size_t bytes_ = 0;
};

}  // namespace ouro::api
