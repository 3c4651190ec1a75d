#include "api/http/body_admission.hpp"

#include "api/http/route.hpp"
#include "base/text.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace ouro::api {

Duration request_timeout(const HttpHead& head) {
  constexpr unsigned milliseconds_max = 60'000;
  const Duration fallback = HttpHandler::Admission().timeout;
  const Result<Target> target = parse_target(head.target);
  if (!target) return fallback;
  for (const auto& [name, value] : target->query) {
    if (name != "timeout") continue;
    const unsigned milliseconds = parse_integer<unsigned>(value).value_or(0);
    if (milliseconds >= 1 && milliseconds <= milliseconds_max)
      return std::chrono::milliseconds(milliseconds);
  }
  return fallback;
}

void admit_body(const HttpHead& head, const Route& route, HttpHandler::Admission& admission) {
  constexpr std::uint64_t gzip_ratio_max = 1100;
  const std::uint64_t body_max = route.body_max;
  admission.body_size_max = body_max;
  if (!head.chunked && head.content_length == 0) return;
  if (head.field("Content-Encoding").data() != nullptr)
    admission.body_expansion =
        head.chunked ? body_max : std::min(body_max, head.content_length * gzip_ratio_max);
  if (!head.chunked && head.content_length + admission.body_expansion <= HttpHandler::small_body)
    return;
  admission.timeout = request_timeout(head);
  // Items are also held decoded and in their stored form.
  if (route.protocol == Protocol::dynamodb) admission.body_expansion += head.content_length;
}

bool is_monitoring_request(const HttpHead& head) {
  constexpr std::array<std::string_view, 5> paths{"/livez", "/readyz", "/startupz", "/metrics",
                                                  "/v1/overview"};
  const std::string_view path = head.target.substr(0, head.target.find('?'));
  return (head.method == HttpMethod::get || head.method == HttpMethod::head) &&
         std::ranges::find(paths, path) != paths.end();
}

bool is_watch_request(const HttpHead& head) { return head.target.starts_with("/v1/watch/"); }

bool is_lock_request(const HttpHead& head) {
  return head.method == HttpMethod::post && head.target.starts_with("/v1/locks/");
}

}  // namespace ouro::api
