#include "api/http/event_source.hpp"

#include "api/http/negotiation.hpp"
#include "api/http/router.hpp"
#include "api/http/text.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace {

constexpr unsigned reconnect_seconds_min = 2;

bool asks_for_event_stream(const HttpHead& head) {
  const Route* const route = route_of(head.method, head.target);
  return route != nullptr && (route->path == "/v1/watch/{bucket}" || route->path == "/v1/events");
}

std::string failure_event(const HttpHead& head, const HttpResponse& failure) {
  const std::uint64_t seconds =
      std::max(parse_number(failure.fields.find("Retry-After")).value_or(0), reconnect_seconds_min);
  std::string event = "retry: " + std::to_string(seconds * 1000) + "\n";
  // By the standard, an event without an id at the start of a stream clears the client's last id.
  if (const std::string_view id = head.field("Last-Event-ID"); !id.empty())
    event.append("id: ").append(id).append("\n");
  // A problem is one line, with its line break.
  event.append("event: error\ndata: ").append(failure.body.view()).append("\n");
  return event;
}

}  // namespace

bool is_event_source(const HttpHead& head) {
  return head.method == HttpMethod::get &&
         same_ignoring_case(head.field("Accept"), "text/event-stream") &&
         listed_quality(head.field("Cache-Control"), "no-cache").has_value();
}

void report_failure_as_event(const HttpHead& head, HttpResponse& response) {
  const bool temporary = response.status == 429 || response.status >= 500;
  if (!temporary || !is_event_source(head) || !asks_for_event_stream(head)) return;
  response.status = 200;
  response.body = SharedBytes(failure_event(head, response));
  HttpFields fields;
  for (const auto& [name, value] : response.fields)
    fields.add(name, name == "Content-Type" ? std::string_view("text/event-stream") : value);
  response.fields = std::move(fields);
}

}  // namespace ouro::api
