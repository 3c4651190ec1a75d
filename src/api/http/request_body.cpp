#include "api/http/request_body.hpp"

#include "api/http/content_coding.hpp"
#include "api/http/digest.hpp"
#include "api/http/text.hpp"
#include "api/usage/account.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

bool is_content_encoding(std::string_view name) {
  return same_ignoring_case(name, "Content-Encoding");
}

bool is_digest_field(std::string_view name) {
  return same_ignoring_case(name, "Content-Digest") || same_ignoring_case(name, "Repr-Digest");
}

bool is_legacy_digest_field(std::string_view name) {
  return same_ignoring_case(name, "Digest") || same_ignoring_case(name, "Content-MD5");
}

/// Other bodies are parsed, which shows whether they were understood.
bool body_is_value(const Route& route) { return route.path.starts_with("/v1/kv/"); }

Task<std::optional<Problem>> verify_body(const Route& route, Call& call) {
  const SharedBytes& body = call.request.body;
  for (const auto& [name, value] : call.request.head.fields) {
    if (is_digest_field(name)) {
      const Checked<std::string> sha256 = co_await check_digest(body, value, body_is_value(route));
      if (!sha256) co_return sha256.error();
      if (!sha256->empty()) call.body_sha256 = *sha256;
    } else if (is_legacy_digest_field(name)) {
      const std::string list =
          (same_ignoring_case(name, "Digest") ? "" : "md5=") + std::string(value);
      const Checked<std::string> checked = co_await check_legacy_digest(body, list);
      if (!checked) co_return checked.error();
    }
  }
  co_return std::nullopt;
}

Checked<Coding> body_coding(const HttpHead& head) {
  const auto is_coding = [](const auto& field) { return is_content_encoding(field.first); };
  if (std::ranges::count_if(head.fields, is_coding) > 1)
    return Problem(400, "repeated_field", "Content-Encoding is given twice");
  if (const std::optional<Coding> coding = coding_named(head.field("Content-Encoding")))
    return *coding;
  return Problem(415, "unsupported_encoding", "Content-Encoding must be gzip, zstd or identity");
}

Task<std::optional<Problem>> decompress_body(const Route& route, Call& call,
                                             LoopSemaphore::Permit& hold) {
  // Some clients label every request with a coding, or give their character set as one.
  const std::string_view label = trimmed(call.request.head.field("Content-Encoding"));
  if (!body_is_value(route) && (call.request.body.empty() || same_ignoring_case(label, "utf-8")))
    co_return std::nullopt;
  const Checked<Coding> coding = body_coding(call.request.head);
  if (!coding) co_return coding.error();
  if (*coding == Coding::identity) co_return std::nullopt;
  call.body_sha256.clear();  // it is that of the compressed bytes
  hold = call.unpacking.consume(0);
  Checked<SharedBytes> plain = co_await unpack(*coding, call.request.body, route.body_max, &hold);
  if (!plain) {
    Problem problem = plain.error();
    if (problem.status == 413 && !body_is_value(route)) problem.code = "body_too_large";
    co_return problem;
  }
  call.request.body = *std::move(plain);
  co_return std::nullopt;
}

}  // namespace

bool needs_decoding(const HttpHead& head) {
  return std::ranges::any_of(head.fields, [](const auto& field) {
    return is_content_encoding(field.first) || is_digest_field(field.first) ||
           is_legacy_digest_field(field.first);
  });
}

Task<HttpResponse> decode_and_run(const Route& route, Call call) {
  LoopSemaphore::Permit hold;
  const std::size_t charged = call.request.body.size();
  std::optional<Problem> problem = co_await verify_body(route, call);
  if (!problem) problem = co_await decompress_body(route, call, hold);
  if (problem) co_return problem_response(*problem, call.asked);
  const RequestAccounts* const accounts = accounts_of(call.request.head);
  if (accounts != nullptr && call.request.body.size() > charged)
    accounts->charge_bytes(call.request.body.size() - charged, 0, call.services.clock);
  co_return co_await route.action.run(std::move(call));
}

}  // namespace ouro::api
