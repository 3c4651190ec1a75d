// Keeps the Ouro-Meta-* headers of a response within what HTTP clients can read. A batch or a
// transaction can store more metadata than that.
#pragma once

#include "runtime/http.hpp"

#include <cstddef>
#include <string_view>

namespace ouro::api {

/// Chromium reads a response head of up to 256 KiB, and curl a line of up to 100 KiB.
constexpr std::size_t meta_headers_size_max = std::size_t{240} << 10;
constexpr std::size_t meta_header_line_max = std::size_t{96} << 10;

/// With "Prefer: small-headers". Python's http.client reads 99 headers, and Node.js 16 KiB.
constexpr std::size_t small_meta_headers_max = 64;
constexpr std::size_t small_meta_headers_size_max = std::size_t{8} << 10;

/// If the Ouro-Meta-* headers exceed a limit, replaces them all by Ouro-Missing-Meta, which has
/// their number. `prefer` is the request's Prefer header.
void limit_meta_headers(HttpResponse& response, std::string_view prefer);

}  // namespace ouro::api
