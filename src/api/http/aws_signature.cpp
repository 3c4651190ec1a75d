#include "api/http/aws_signature.hpp"

#include "api/http/text.hpp"
#include "base/sigv4.hpp"
#include "base/text.hpp"
#include "runtime/time_text.hpp"
#include "runtime/timestamp.hpp"
#include "runtime/url.hpp"
#include "security/token.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <format>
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
  // Every signed request comes here, and std::chrono::parse would construct a stream for each.
  const auto part = [text](std::size_t at, std::size_t size) { return text.substr(at, size); };
  const std::optional<WallTime> time = parse_rfc3339(
      std::format("{}-{}-{}:{}:{}", part(0, 4), part(4, 2), part(6, 5), part(11, 2), part(13, 3)));
  if (!time) return std::nullopt;
  return std::chrono::seconds(*time / 1'000'000);
}

std::string_view time_header_of(const HttpHead& head) {
  return head.field("X-Amz-Date").empty() ? "date" : "x-amz-date";
}

/// The time as it is signed. A Date header may also have the format of HTTP.
std::string signed_time(const HttpHead& head) {
  const std::string_view header = time_header_of(head);
  std::string text(head.field(header));
  if (header != "date") return text;
  // botocore writes the zone as in RFC 5322.
  if (text.ends_with(" -0000") || text.ends_with(" +0000"))
    text = text.substr(0, text.rfind(' ')) + " GMT";
  const std::optional<WallTime> date = parse_http_date(text);
  if (!date) return text;
  return std::format("{:%Y%m%dT%H%M%S}Z",
                     std::chrono::sys_seconds(std::chrono::seconds(*date / 1'000'000)));
}

/// Ascending names are distinct, so the canonical form is no larger than the request's head.
bool signs_required_headers(std::string_view names, std::string_view time_header) {
  std::size_t required = 0;
  std::string_view previous;
  for (std::size_t count = 0; !names.empty(); ++count) {
    const std::string_view name = next_item(names, ';');
    if (count == signed_headers_max || name <= previous ||
        std::ranges::any_of(name, [](char c) { return c >= 'A' && c <= 'Z'; }))
      return false;
    if (name == "host" || name == time_header || name == "x-amz-target") ++required;
    previous = name;
  }
  return required == 3;
}

void append_canonical_value(std::string& lines, std::string_view value, std::string_view blanks) {
  for (std::size_t blank = value.find_first_of(blanks); blank != std::string_view::npos;
       blank = value.find_first_of(blanks)) {
    lines.append(value.substr(0, blank)).push_back(' ');
    value = trimmed(value.substr(blank));
  }
  lines.append(value);
}

std::string canonical_header_lines(const HttpHead& head, std::string_view names,
                                   std::string_view blanks) {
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
      append_canonical_value(lines, value, blanks);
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
  const std::string text = signed_time(head);
  const std::optional<std::chrono::seconds> time = parse_signature_time(text);
  if (!time) return bad_signature("X-Amz-Date or Date must be a time such as 20260130T123600Z");
  const std::string_view scope = authorization.scope;
  if (scope.size() > signature_scope_max || std::ranges::count(scope, '/') != 3 ||
      scope.substr(0, scope.find('/')) != text.substr(0, signature_day_size) ||
      !scope.ends_with("/dynamodb/aws4_request"))
    return bad_signature(
        "the credential's scope must be DAY/REGION/dynamodb/aws4_request, with the day of "
        "X-Amz-Date or Date");
  if (!signs_required_headers(authorization.header_names, time_header_of(head)))
    return bad_signature(
        "SignedHeaders must be at most 64 sorted lower-case names, and include host, x-amz-date "
        "(or date in its absence) and x-amz-target");
  const std::chrono::microseconds ahead = *time - std::chrono::microseconds(now);
  if (std::chrono::abs(ahead) <= signature_skew_max) return std::nullopt;
  // SDKs recognize these beginnings, and correct their clocks by the response's Date.
  return bad_signature((ahead.count() < 0 ? "Signature expired: " : "Signature not yet current: ") +
                       text + " is more than 15 minutes from the node's time, " + rfc3339(now));
}

std::optional<Problem> problem_with_signature(const HttpRequest& request,
                                              const AwsAuthorization& authorization,
                                              const Sha256Digest& key) {
  const HttpHead& head = request.head;
  const std::string body_sha256 = to_hex(view_of(sha256(request.body.view())));
  // Some signers fold the tabs in a header like spaces, and others keep them.
  for (const std::string_view blanks : {" ", " \t"}) {
    const std::string expected = sigv4_signature(
        key, {.method = head.method_name,
              .target = percent_encode(head.target, true),  // encoded twice, and without a query
              .header_lines = canonical_header_lines(head, authorization.header_names, blanks),
              .header_names = authorization.header_names,
              .body_sha256 = body_sha256,
              .time = signed_time(head),
              .scope = authorization.scope});
    if (security::equal_secrets(expected, authorization.signature)) return std::nullopt;
  }
  return bad_signature(
      "the signature does not match the request: check the secret access key, and that no proxy "
      "changes the Host header or the path");
}

}  // namespace ouro::api
