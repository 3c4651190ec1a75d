#include "api/http/aws_signature.hpp"

#include "api/http/text.hpp"
#include "base/sigv4.hpp"
#include "base/text.hpp"
#include "runtime/time_text.hpp"
#include "runtime/url.hpp"
#include "security/token.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

constexpr std::chrono::minutes signature_skew_max{15};
constexpr std::size_t signature_scope_max = 128;
constexpr std::size_t signed_headers_max = 64;
constexpr std::size_t signature_day_size = 8;

Problem bad_signature(std::string detail) { return {401, "bad_signature", std::move(detail)}; }

/// The time since 1970 of "20150830T123600Z".
std::optional<std::chrono::seconds> parse_signature_time(std::string_view text) {
  if (text.size() != 16 || text[signature_day_size] != 'T' || text.back() != 'Z')
    return std::nullopt;
  const std::optional<unsigned> date = parse_number(text.substr(0, signature_day_size));
  const std::optional<unsigned> time = parse_number(text.substr(signature_day_size + 1, 6));
  if (!date || !time) return std::nullopt;
  const std::chrono::year_month_day day(std::chrono::year(static_cast<int>(*date / 10'000)),
                                        std::chrono::month(*date / 100 % 100),
                                        std::chrono::day(*date % 100));
  if (!day.ok()) return std::nullopt;
  return std::chrono::sys_days(day).time_since_epoch() + std::chrono::hours(*time / 10'000) +
         std::chrono::minutes(*time / 100 % 100) + std::chrono::seconds(*time % 100);
}

/// Ascending names are distinct, so the canonical form is no larger than the request's head.
bool signs_required_headers(std::string_view names) {
  std::size_t required = 0;
  std::string_view previous;
  for (std::size_t count = 0; !names.empty(); ++count) {
    const std::string_view name = next_item(names, ';');
    if (count == signed_headers_max || name <= previous ||
        std::ranges::any_of(name, [](char c) { return c >= 'A' && c <= 'Z'; }))
      return false;
    if (name == "host" || name == "x-amz-date" || name == "x-amz-target") ++required;
    previous = name;
  }
  return required == 3;
}

void append_canonical_value(std::string& lines, std::string_view value) {
  for (std::size_t blank = value.find(' '); blank != std::string_view::npos;
       blank = value.find(' ')) {
    lines.append(value.substr(0, blank + 1));
    value = trimmed(value.substr(blank));
  }
  lines.append(value);
}

std::string canonical_header_lines(const HttpHead& head, std::string_view names) {
  constexpr std::size_t usual_size = 384;
  std::string lines;
  lines.reserve(usual_size);
  while (!names.empty()) {
    const std::string_view name = next_item(names, ';');
    lines.append(name).push_back(':');
    bool first = true;
    for (const auto& [field, value] : head.fields) {
      if (!same_ignoring_case(field, name)) continue;
      if (!std::exchange(first, false)) lines += ',';
      append_canonical_value(lines, value);
    }
    lines += '\n';
  }
  return lines;
}

}  // namespace

AwsAuthorization parse_aws_authorization(std::string_view header) {
  AwsAuthorization parts;
  if (next_item(header, ' ') != sigv4_algorithm) return parts;
  while (!header.empty()) {
    std::string_view value = next_item(header);
    const std::string_view name = next_item(value, '=');
    if (name == "SignedHeaders") parts.header_names = value;
    if (name == "Signature") parts.signature = value;
    if (name != "Credential") continue;
    parts.key_id = next_item(value, '/');
    parts.scope = value;
  }
  return parts;
}

std::optional<Problem> problem_with_signed_head(const HttpHead& head,
                                                const AwsAuthorization& authorization,
                                                WallTime now) {
  const std::string_view text = head.field("X-Amz-Date");
  const std::optional<std::chrono::seconds> time = parse_signature_time(text);
  if (!time) return bad_signature("X-Amz-Date must be a time such as 20260130T123600Z");
  const std::string_view scope = authorization.scope;
  if (scope.size() > signature_scope_max || std::ranges::count(scope, '/') != 3 ||
      scope.substr(0, scope.find('/')) != text.substr(0, signature_day_size) ||
      !scope.ends_with("/dynamodb/aws4_request"))
    return bad_signature(
        "the credential's scope must be DAY/REGION/dynamodb/aws4_request, with the day of "
        "X-Amz-Date");
  if (!signs_required_headers(authorization.header_names))
    return bad_signature(
        "SignedHeaders must be at most 64 sorted lower-case names, and include host, x-amz-date "
        "and x-amz-target");
  const std::chrono::microseconds ahead = *time - std::chrono::microseconds(now);
  if (std::chrono::abs(ahead) <= signature_skew_max) return std::nullopt;
  // SDKs recognize these beginnings, and correct their clocks by the response's Date.
  return bad_signature((ahead.count() < 0 ? "Signature expired: " : "Signature not yet current: ") +
                       std::string(text) + " is more than 15 minutes from the node's time, " +
                       rfc3339(now));
}

std::optional<Problem> problem_with_signature(const HttpRequest& request,
                                              const AwsAuthorization& authorization,
                                              const Sha256Digest& key) {
  const HttpHead& head = request.head;
  const std::string expected = sigv4_signature(
      key, {.method = head.method_name,
            .target = percent_encode(head.target, true),  // encoded twice, and without a query
            .header_lines = canonical_header_lines(head, authorization.header_names),
            .header_names = authorization.header_names,
            .body_sha256 = to_hex(view_of(sha256(request.body.view()))),
            .time = head.field("X-Amz-Date"),
            .scope = authorization.scope});
  if (security::equal_secrets(expected, authorization.signature)) return std::nullopt;
  return bad_signature(
      "the signature does not match the request: check the secret access key, and that no proxy "
      "changes the Host header or the path");
}

}  // namespace ouro::api
