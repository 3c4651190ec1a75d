#include "api/http/header_policy.hpp"

#include "api/http/route.hpp"
#include "api/http/text.hpp"

#include <array>
#include <string>

namespace ouro::api {
namespace {

constexpr std::array restricted_header_table{
    RestrictedHeader{.name = "If-Match", .on_reads = true, .is_condition = true},
    RestrictedHeader{.name = "If-None-Match", .is_condition = true},
    RestrictedHeader{.name = "If-Unmodified-Since", .is_condition = true},
    RestrictedHeader{.name = "If-Fence", .on_reads = true},
    RestrictedHeader{.name = "Ouro-Lease"},
    RestrictedHeader{.name = "Idempotency-Key"},
    RestrictedHeader{.name = "Content-Range"},
    RestrictedHeader{.name = "Ouro-Context"},
    RestrictedHeader{.name = "Ouro-TTL"},
    RestrictedHeader{.name = "Ouro-Meta-*"},
    RestrictedHeader{.name = "Ouro-Expires"},
    RestrictedHeader{.name = "Ouro-Fence"},
    RestrictedHeader{.name = "X-HTTP-Method-Override", .on_reads = true},
    RestrictedHeader{.name = "X-HTTP-Method", .on_reads = true},
    RestrictedHeader{.name = "X-Method-Override", .on_reads = true},
};

bool header_matches(std::string_view pattern, std::string_view name) {
  if (!pattern.ends_with('*')) return same_ignoring_case(pattern, name);
  pattern.remove_suffix(1);
  return same_ignoring_case(pattern, name.substr(0, pattern.size()));
}

bool route_takes(const Route& route, const RestrictedHeader& header) {
  for (std::string_view names = route.headers; !names.empty();)
    if (next_item(names, ' ') == header.name) return true;
  return false;
}

Problem header_refusal(const Route& route, const RestrictedHeader& header) {
  const std::string name(header.name);
  if (header.is_condition && route.method != HttpMethod::get && route.path.starts_with("/v1/kv/"))
    return {400, "cas_needs_strong",
            name +
                " is not supported on writes: send If-Match to a strong bucket, or the "
                "Ouro-Context of your last read to any other"};
  return {400, "unsupported_field",
          name + " is not supported by this request to " + std::string(route.path) +
              ", so nothing was done: send the request without it"};
}

}  // namespace

std::span<const RestrictedHeader> restricted_headers() { return restricted_header_table; }

std::optional<Problem> problem_with_headers(const HttpHead& head, const Route& route) {
  const bool reads = route.method == HttpMethod::get;
  for (const RestrictedHeader& header : restricted_header_table) {
    if (reads && !header.on_reads) continue;
    for (const auto& field : head.fields)
      if (header_matches(header.name, field.first) && !route_takes(route, header))
        return header_refusal(route, header);
  }
  return std::nullopt;
}

}  // namespace ouro::api
