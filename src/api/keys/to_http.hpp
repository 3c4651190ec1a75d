// The result of an operation on a key as an HTTP response.
#pragma once

#include "api/keys/key_request.hpp"
#include "runtime/http.hpp"

namespace ouro::api {

/// Moves the value out of the result.
HttpResponse to_http(const Call& call, KeyOperation& operation);

}  // namespace ouro::api
