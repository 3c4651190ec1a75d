#include "api/monitoring/events/event_log.hpp"

#include <charconv>

namespace ouro::api {

std::string event_text(std::string_view name, std::string_view data, std::string_view id) {
  while (data.ends_with('\n')) data.remove_suffix(1);
  std::string text;
  text.reserve(data.size() + name.size() + id.size() + 32);
  if (!id.empty()) text.append("id: ").append(id).append("\n");
  text.append("event: ").append(name).append("\ndata: ").append(data).append("\n\n");
  return text;
}

Event EventLog::add(Topic topic, std::string_view name, std::string_view data) {
  ++next_;
  Event event{topic, std::make_shared<const std::string>(event_text(name, data, last_id()))};
  bytes_ += event.text->size();
  events_.push_back(event);
  while (events_.size() > count_max || bytes_ > bytes_max) {
    bytes_ -= events_.front().text->size();
    events_.pop_front();
  }
  return event;
}

std::optional<std::vector<Event>> EventLog::since(std::string_view id) const {
  if (!id.starts_with(run_ + ":")) return std::nullopt;
  id.remove_prefix(run_.size() + 1);
  std::uint64_t number = 0;
  const auto read = std::from_chars(id.data(), id.data() + id.size(), number);
  if (read.ec != std::errc() || read.ptr != id.data() + id.size()) return std::nullopt;
  const std::uint64_t first = next_ - events_.size();
  if (number + 1 < first || number >= next_) return std::nullopt;
  const auto skipped = static_cast<std::ptrdiff_t>(number + 1 - first);
  return std::vector<Event>(events_.begin() + skipped, events_.end());
}

}  // namespace ouro::api
