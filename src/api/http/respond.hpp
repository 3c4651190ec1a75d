// How does an answer become an HTTP response?
//
// Pure: values in, responses out, so that every status and header can be tested with literals.
#pragma once

#include "api/http/problem.hpp"
#include "kv/journey.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::api {

/// The conventions of a route: how its requests are authenticated, and the format of its errors.
enum class Protocol : std::uint8_t { native, dynamodb };

/// What a response needs to know of its request.
struct Asked {
  HttpMethod method = HttpMethod::get;
  std::string request_id;
  TraceContext trace{};
  WallTime time = 0;  ///< For Ouro-Time, from which clients derive births; 0: not sent.
  Protocol protocol = Protocol::native;
  bool retried = false;  ///< With Protocol::dynamodb: an earlier attempt may have been applied.
  std::string_view ignored_header{};  ///< A view of the request; every response warns of it.
};

/// A response with the fields that all have: X-Request-Id and the security headers.
HttpResponse new_response(unsigned status, const Asked& asked);

/// Adds an Ouro-Warning header.
void add_warning(HttpResponse& response, std::string_view text);

/// Reports that a deleted value may return.
void set_may_return(HttpResponse& response);

/// Adds Accept to the Vary field of a response from new_response(), which names Accept-Encoding.
void vary_by_accept(HttpResponse& response);

/// Gives `body` to the response, or for HEAD only announces its size.
void set_body(HttpResponse& response, const Asked& asked, SharedBytes body);

/// 200 (or `status`) with a JSON document.
HttpResponse json_response(const Asked& asked, std::string document, unsigned status = 200);

HttpResponse problem_response(const Problem& problem, const Asked& asked);

/// Server-Timing: how long the request took here, and where that time went, in milliseconds.
void set_timing(HttpResponse& response, const kv::Journey& journey, Duration total);

}  // namespace ouro::api
