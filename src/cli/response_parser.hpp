// Parses responses that can hold a value's metadata, which is an object with thousands of names.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string_view>

namespace ouro::cli {

/// The same document as ordered_json::parse(body, nullptr, false), whose time is quadratic in the
/// members of an object. It is discarded if `body` is not JSON.
nlohmann::ordered_json parse_response(std::string_view body);

}  // namespace ouro::cli
