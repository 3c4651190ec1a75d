// Request headers that change what a request means, and which a route must not ignore.
//
// A route lists the ones that it implements in Route::headers. A request that carries any other is
// rejected before the route runs, unless ignoring the header gives the result that it asks for.
// Content-Encoding and digests are implemented once for all routes (request_body.hpp). Headers that
// HTTP lets a server ignore because the response shows it (Range, Prefer, Accept) are not
// restricted. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "runtime/http.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace ouro::api {

struct Route;

struct RestrictedHeader {
  enum class Kind : std::uint8_t {
    condition,
    idempotency,      ///< Harmless unless a repetition could create a duplicate.
    about_value,      ///< Harmless on a route that handles no keys.
    method_override,  ///< Harmless if it names the request's method.
    other,
  };

  std::string_view name;  ///< A final '*' matches any suffix.
  Kind kind = Kind::other;
  bool on_reads = false;  ///< Also changes the meaning of GET and HEAD.
};

std::span<const RestrictedHeader> restricted_headers();

/// Problems (400): cas_needs_strong for a condition on a write of a key, else unsupported_field.
std::optional<Problem> problem_with_headers(const HttpHead& head, const Route& route);

/// Whether a request to the route can change data or the cluster.
bool is_write(const HttpHead& head, const Route& route);

/// For a write. Problem unsupported_field if a header begins with "Ouro-" and the API has none of
/// that name: it is probably misspelled.
std::optional<Problem> problem_with_unknown_header(const HttpHead& head);

/// The name of the first header that begins with "Ouro-" and that the route ignores; empty if there
/// is none.
std::string_view ignored_header(const HttpHead& head, const Route& route);

}  // namespace ouro::api
