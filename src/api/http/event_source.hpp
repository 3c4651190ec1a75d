// Keeps an EventSource reconnecting. It retries after a network error or the end of a stream, but
// closes for good on any status other than 200 (HTML Standard, "Server-sent events"). Pure.
#pragma once

#include "runtime/http.hpp"

namespace ouro::api {

/// Whether the request has the two headers that an EventSource sends: Accept: text/event-stream
/// and Cache-Control: no-cache.
bool is_event_source(const HttpHead& head);

/// If `response` is a temporary failure (429 or 5xx) of an EventSource's request for a stream,
/// turns it into a 200 whose only event is `error`, with the problem as its data.
void report_failure_as_event(const HttpHead& head, HttpResponse& response);

}  // namespace ouro::api
