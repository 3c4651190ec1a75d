// Request headers that change what a request means, and which a route must not ignore.
//
// A route lists the ones that it implements in Route::headers. A request that carries any other is
// refused before the route runs, so a new route is safe by default. Content-Encoding and digests
// are implemented once for all routes (request_body.hpp). Headers that HTTP lets a server ignore
// because the response shows it (Range, Prefer, Accept) are not restricted. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "runtime/http.hpp"

#include <optional>
#include <span>
#include <string_view>

namespace ouro::api {

struct Route;

struct RestrictedHeader {
  std::string_view name;  ///< A final '*' matches any suffix.
  bool on_reads = false;  ///< Also changes the meaning of GET and HEAD.
  bool is_condition = false;
};

std::span<const RestrictedHeader> restricted_headers();

/// Problems (400): cas_needs_strong for a condition on a write of a key, else unsupported_field.
std::optional<Problem> problem_with_headers(const HttpHead& head, const Route& route);

}  // namespace ouro::api
