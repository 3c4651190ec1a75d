#include "api/http/cors_policy.hpp"

#include "api/http/negotiation.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace ouro::api {
namespace {

/// With the largest metadata (meta_headers.hpp), a head stays below Chromium's limit of 256 KiB.
constexpr std::size_t exposed_names_size_max = std::size_t{12} << 10;

/// Whether `text` is not empty and has only lower-case letters, digits and `punctuation`.
bool is_origin_part(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::ranges::all_of(text, [punctuation](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || punctuation.contains(c);
  });
}

/// "*" is a wildcard only for requests without cookies or certificates, so the names follow it.
std::string exposed_names(const HttpResponse& response) {
  std::string names = "*";
  for (const auto& [name, value] : response.fields)
    if (names.size() + name.size() < exposed_names_size_max || !name.starts_with("Ouro-Meta-"))
      names.append(", ").append(name);
  return names;
}

}  // namespace

bool is_serialized_origin(std::string_view text) {
  constexpr std::string_view separator = "://";
  const std::string_view scheme = text.substr(0, text.find(separator));
  if (scheme == text || !is_origin_part(scheme, "+-.")) return false;
  std::string_view host = text.substr(scheme.size() + separator.size());
  const std::size_t colon = host.rfind(':');
  if (colon != std::string_view::npos && !host.ends_with(']')) {
    const std::string_view port = host.substr(colon + 1);
    const bool is_default =
        (scheme == "http" && port == "80") || (scheme == "https" && port == "443");
    if (is_default || port.starts_with('0') || !parse_integer<std::uint16_t>(port)) return false;
    host = host.substr(0, colon);
  }
  if (host.starts_with('[') && host.ends_with(']'))
    return is_origin_part(host.substr(1, host.size() - 2), ":");
  return is_origin_part(host, "-._");
}

CorsPolicy::CorsPolicy(std::vector<std::string> origins) { set_origins(std::move(origins)); }

void CorsPolicy::set_origins(std::vector<std::string> origins) {
  const std::lock_guard lock(mutex_);
  origins_ = std::move(origins);
  enabled_ = !origins_.empty();
}

bool CorsPolicy::allows(std::string_view origin) const {
  if (origin.empty()) return false;
  const std::lock_guard lock(mutex_);
  return std::ranges::find(origins_, origin) != origins_.end();
}

std::optional<HttpResponse> CorsPolicy::preflight(const HttpHead& head) const {
  if (head.method != HttpMethod::options) return std::nullopt;
  const std::string_view method = head.field("Access-Control-Request-Method");
  if (method.empty() || !allows(head.field("Origin"))) return std::nullopt;
  HttpResponse response;
  response.status = 204;
  response.set("Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, PATCH, DELETE");
  const std::string headers = joined_field(head, "Access-Control-Request-Headers");
  if (!headers.empty()) response.set("Access-Control-Allow-Headers", headers);
  response.set("Access-Control-Max-Age", "600");
  response.set("Vary", "Access-Control-Request-Headers");
  return response;
}

void CorsPolicy::add_headers(const HttpHead& head, HttpResponse& response) const {
  if (!enabled_) return;
  if (const std::string_view origin = head.field("Origin"); allows(origin)) {
    response.set("Access-Control-Expose-Headers", exposed_names(response));
    response.set("Access-Control-Allow-Origin", origin);
    response.set("Access-Control-Allow-Credentials", "true");
  }
  response.set("Vary", "Origin");
}

}  // namespace ouro::api
