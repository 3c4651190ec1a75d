// What browsers need from every listener of the client port, whichever handler is behind it.
#pragma once

#include "api/http/cors_policy.hpp"
#include "api/http/event_source.hpp"
#include "net/http/http_server.hpp"

namespace ouro::server {

/// `cors` outlives the server.
inline void set_browser_filters(net::HttpServerOptions& options, const api::CorsPolicy& cors) {
  options.request_filter = [&cors](const HttpHead& head) { return cors.preflight(head); };
  options.response_filter = [&cors](const HttpHead& head, HttpResponse& response) {
    api::report_failure_as_event(head, response);
    cors.add_headers(head, response);
  };
}

}  // namespace ouro::server
