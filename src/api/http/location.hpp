// Builds Location values that stay valid behind a proxy that serves the API under a path prefix.
#pragma once

#include "runtime/http.hpp"

#include <string>
#include <string_view>

namespace ouro::api {

/// The reference by which the sender of `head` reaches `path`, an absolute path on this node:
///
///  - with a valid X-Forwarded-Prefix: that prefix, then `path`;
///  - with an invalid one, or over HTTP/1.0, which is all that reveals a default nginx: a reference
///    relative to the request, which resolves correctly under any prefix;
///  - otherwise `path` itself, since direct clients use it as a request target.
std::string location_for(const HttpHead& head, std::string_view path);

}  // namespace ouro::api
