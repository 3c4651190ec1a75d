// How do spans look to a collector?
//
// Pure: the JSON form of OTLP/HTTP (https://opentelemetry.io/docs/specs/otlp/), where ids are hex
// and 64-bit numbers are strings.
#pragma once

#include "runtime/trace.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::server {

/// The body of a POST to /v1/traces. `node`: who tells them.
std::string otlp_json(const std::vector<Span>& spans, std::string_view node);

/// What a collector reports in a successful response.
struct PartialSuccess {
  std::uint64_t rejected = 0;  ///< Spans that it did not accept. They must not be resent.
  std::string message;         ///< At most 200 bytes, without quotes or control characters.
};
/// A body without a readable "partialSuccess" means that all spans were accepted.
PartialSuccess parse_partial_success(std::string_view body);

}  // namespace ouro::server
