#include "api/keys/key_request.hpp"

#include "api/http/json_body.hpp"
#include "api/http/negotiation.hpp"
#include "api/keys/key_options.hpp"
#include "api/keys/value_response.hpp"
#include "base/text.hpp"

namespace ouro::api {
namespace {

std::optional<Problem> decode_ttl(KeyRequest& request) {
  constexpr std::uint64_t seconds_max = std::uint64_t{100} * 365 * 86'400;
  if (request.fields.ttl.data() == nullptr) return std::nullopt;
  // Beside keep, a TTL applies if the key has expired or was deleted since the client read it.
  const std::optional<std::string_view> seconds =
      request.keeps_ttl() ? preference_value(request.fields.prefer, "fallback-ttl")
                          : request.fields.ttl;
  if (!seconds) return std::nullopt;
  request.ttl_seconds = parse_integer<std::uint64_t>(*seconds);
  if (request.ttl_seconds && *request.ttl_seconds <= seconds_max) return std::nullopt;
  if (request.keeps_ttl())
    return Problem(400, "bad_ttl", "fallback-ttl must be a number of seconds up to 100 years");
  return Problem(400, "bad_ttl",
                 "Ouro-TTL must be a number of seconds up to 100 years, 0 for no expiry, or keep");
}

std::optional<Problem> decode_patch(KeyRequest& request) {
  if (const std::string* const flag = request.parameter("renew"))
    if (auto problem = read_flag("renew", *flag, request.renew)) return problem;
  if (request.renew && request.keeps_ttl())
    return Problem(400, "bad_ttl", "renew sets a new TTL, so the TTL cannot be keep");
  return problem_with_operator(request.value);
}

std::optional<Problem> decode_add(KeyRequest& request) {
  bool is_decimal = false;
  if (const std::string* const flag = request.parameter("decimal"))
    if (auto problem = read_flag("decimal", *flag, is_decimal)) return problem;
  if (const std::string* const field = request.parameter("field");
      field != nullptr && field->empty())
    return bad_parameter("field must not be empty");
  const std::string* const amount = request.parameter("add");
  if (amount == nullptr || amount->empty()) return bad_parameter("add must be a number");
  if (is_decimal)
    request.value = SharedBytes(*amount);
  else if (const std::optional<std::int64_t> by = parse_integer<std::int64_t>(*amount))
    request.by = *by;
  else
    return bad_parameter(
        "add must be a 64-bit signed integer; a strong bucket takes other numbers with "
        "decimal=true");
  return std::nullopt;
}

}  // namespace

std::optional<Problem> decode_options(KeyRequest& request, const Services& services,
                                      Instant received) {
  if (auto problem = check_options(request, services)) return problem;
  if (!request.parameters.empty()) {
    const Checked<KvTerms> terms = read_terms(request.parameters, *services.metadata.view(),
                                              request.name.bucket, services.self);
    if (!terms) return terms.error();
    request.terms = *terms;
  }
  request.deadline = received + request.terms.timeout;
  if (!request.stores_value()) return std::nullopt;
  if (auto problem = decode_write_options(request)) return problem;
  if (request.verb == KeyVerb::put)
    if (const auto warning = media_range_warning(request.fields.content_type))
      request.warnings.push_back(*warning);
  if (request.verb == KeyVerb::patch && request.kind.type != cluster::BucketType::set)
    if (const auto warning = patch_warning(request.value)) request.warnings.push_back(*warning);
  return std::nullopt;
}

std::optional<Problem> decode_write_options(KeyRequest& request) {
  if (auto problem = decode_ttl(request)) return problem;
  if (request.verb == KeyVerb::put) return std::nullopt;
  return request.verb == KeyVerb::patch ? decode_patch(request) : decode_add(request);
}

std::string_view KeyRequest::stored_content_type() const {
  if (verb == KeyVerb::add && parameter("field") == nullptr) return "text/plain";
  if (verb != KeyVerb::put || kind.is_typed()) return "application/json";
  return fields.content_type.empty() ? "application/octet-stream" : fields.content_type;
}

unsigned KeyOperation::status() const {
  if (result.problem) return result.problem->status;
  if (request.verb == KeyVerb::get) {
    if (result.found->values.empty()) return 404;
    return result.found->values.size() == 1 ? 200 : 300;
  }
  if (request.verb == KeyVerb::add) return 200;
  if (request.verb == KeyVerb::patch || result.written.existed) return 204;
  return request.verb == KeyVerb::put ? 201 : 404;
}

std::string_view KeyOperation::absence() const {
  if (request.verb == KeyVerb::remove) return nothing_to_delete;
  switch (request.kind.type) {
    case cluster::BucketType::document:
      return "the document does not exist: PUT or PATCH creates it";
    case cluster::BucketType::counter:
      return "the counter does not exist: POST KEY?add=N creates it";
    case cluster::BucketType::set:
      return request.parameter("member") != nullptr ? "the set has no such member"
                                                    : "the set does not exist: it has no members";
    default:
      return nothing_to_read;
  }
}

}  // namespace ouro::api
