// Verifies and decompresses a request body before its route sees it.
#pragma once

#include "api/http/route.hpp"
#include "runtime/http.hpp"
#include "runtime/task.hpp"

namespace ouro::api {

/// Whether the request has a Content-Encoding or a digest.
bool needs_decoding(const HttpHead& head);

/// Checks the digests of the body, replaces it by its decompressed form (at most Route::body_max
/// bytes), and runs the route. Problems: bad_digest, digest_mismatch, bad_encoding, repeated_field
/// (400), value_too_large, body_too_large (413), unsupported_encoding (415), overloaded (503).
Task<HttpResponse> decode_and_run(const Route& route, Call call);

}  // namespace ouro::api
