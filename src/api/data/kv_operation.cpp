#include "api/data/kv_operation.hpp"

#include "api/data/kv_terms.hpp"
#include "api/data/typed_operation.hpp"
#include "api/http/text.hpp"

#include <charconv>
#include <optional>

namespace ouro::api {
namespace {

/// The first header of a write that only a strong bucket can obey; null if there is none.
const char* strong_only_header(const KvFields& fields) {
  if (fields.if_match.data() != nullptr) return "If-Match";
  if (fields.if_none_match.data() != nullptr) return "If-None-Match";
  if (fields.if_fence.data() != nullptr) return "If-Fence";
  return fields.lease.data() != nullptr ? "Ouro-Lease" : nullptr;
}

std::optional<std::string> context_of(const KvFields& fields) {
  if (fields.context.data() == nullptr) return std::nullopt;
  return std::string(fields.context);
}

std::optional<std::uint64_t> parse_ttl(std::string_view text) {
  constexpr std::uint64_t seconds_max = std::uint64_t{100} * 365 * 86'400;
  std::uint64_t seconds = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), seconds);
  if (error != std::errc() || end != text.data() + text.size() || seconds > seconds_max)
    return std::nullopt;
  return seconds;
}

kv::WriteTerms write_terms(const KvTerms& terms, const KvFields& fields) {
  return {.pw = terms.pw,
          .durability = terms.durability,
          .sloppy = terms.sloppy,
          .idempotency_key = std::string(fields.idempotency_key),
          .scope = terms.scope,
          .attempt = fields.retry.empty() ? kv::Attempt::first : kv::Attempt::retry};
}

kv::Put put_of(HttpRequest& request, kv::KeyName&& name, const KvTerms& terms, KvFields& fields) {
  kv::Put put{std::move(name),
              std::move(request.body),
              stored_content_type(fields),
              context_of(fields),
              terms.w,
              request.received + terms.timeout,
              write_terms(terms, fields)};
  put.meta = std::move(fields.meta);
  return put;
}

}  // namespace

std::string stored_content_type(const KvFields& fields) {
  return std::string(fields.content_type.empty() ? "application/octet-stream"
                                                 : fields.content_type);
}

bool keeps_ttl(const KvFields& fields) { return fields.ttl == "keep"; }

Checked<std::optional<std::uint64_t>> read_ttl(const KvFields& fields) {
  if (fields.ttl.data() == nullptr || keeps_ttl(fields)) return std::optional<std::uint64_t>();
  if (const auto seconds = parse_ttl(fields.ttl)) return std::optional<std::uint64_t>(*seconds);
  return Problem(400, "bad_ttl",
                 "Ouro-TTL must be a number of seconds up to 100 years, 0 for no expiry, or keep");
}

Checked<KvOrder> read_order(HttpRequest& request, kv::KeyName&& name,
                            const std::vector<std::pair<std::string, std::string>>& query,
                            const cluster::View& view, NodeId self) {
  Checked<KvFields> fields = read_fields(request.head);
  if (!fields) return fields.error();
  if (fields->bucket_type.data() != nullptr)
    if (auto problem = problem_with_expected_type(fields->bucket_type, name.bucket,
                                                  view.bucket(name.bucket).type))
      return *std::move(problem);
  const bool reads =
      request.head.method == HttpMethod::get || request.head.method == HttpMethod::head;
  if (const char* const header = reads ? nullptr : strong_only_header(*fields))
    return needs_strong_bucket(header, name.bucket);
  KvTerms terms;
  if (!query.empty()) {
    const cluster::BucketProperties& bucket = view.bucket(name.bucket);
    if (reads)
      if (auto problem = problem_with_set_parameters(query, name.bucket, bucket.type))
        return *std::move(problem);
    const Checked<KvTerms> read = read_terms(query, view, name.bucket, self);
    if (!read) return read.error();
    terms = *read;
  }

  const Instant deadline = request.received + terms.timeout;
  if (request.head.method == HttpMethod::del)
    return KvOrder{kv::Remove{std::move(name), context_of(*fields), terms.w, deadline,
                              write_terms(terms, *fields)},
                   *std::move(fields)};
  if (reads)
    return KvOrder{kv::Get{std::move(name), terms.r, deadline, terms.pr, terms.scope},
                   *std::move(fields)};

  const Checked<std::optional<std::uint64_t>> ttl = read_ttl(*fields);
  if (!ttl) return ttl.error();
  kv::Put put = put_of(request, std::move(name), terms, *fields);
  put.ttl_seconds = *ttl;
  put.terms.keep_ttl = keeps_ttl(*fields);
  return KvOrder{std::move(put), *std::move(fields)};
}

HttpResponse response_of(kv::Outcome<kv::Found> outcome, const KvFields& fields,
                         const Asked& asked) {
  if (!outcome) return problem_response(problem_of(outcome.error()), asked);
  return found_response(*std::move(outcome), fields, asked);
}

HttpResponse response_of(const kv::Outcome<kv::Written>& outcome, const Asked& asked) {
  if (!outcome) return problem_response(problem_of(outcome.error()), asked);
  return written_response(*outcome, asked);
}

}  // namespace ouro::api
