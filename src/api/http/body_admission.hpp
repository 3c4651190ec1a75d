// What the HTTP server needs to know about a request before it reads the body.
#pragma once

#include "runtime/http.hpp"

namespace ouro::api {

struct Route;

/// The request's `timeout` parameter, or the default if it is absent or invalid. An invalid value
/// is reported by the route.
Duration request_timeout(const HttpHead& head);

/// Sets the body limit of `admission`, and for a body that may have to wait for memory also its
/// timeout and the memory that decompression and decoding may take.
void admit_body(const HttpHead& head, const Route& route, HttpHandler::Admission& admission);

/// True for the health probes, /metrics and /v1/overview, which are served even when the node is at
/// its connection limit.
bool is_monitoring_request(const HttpHead& head);

/// True for watches and long polls, which have a limit of their own instead of the one on
/// connections.
bool is_watch_request(const HttpHead& head);
/// True for requests that may wait for a lock. They have such a limit too.
bool is_lock_request(const HttpHead& head);

}  // namespace ouro::api
