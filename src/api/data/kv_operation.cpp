#include "api/data/kv_operation.hpp"

#include "api/data/kv_terms.hpp"
#include "api/http/text.hpp"

#include <algorithm>
#include <optional>

namespace ouro::api {
namespace {

constexpr std::string_view default_content_type = "application/octet-stream";

std::optional<std::string> context_of(const KvFields& fields) {
  if (fields.context.data() == nullptr) return std::nullopt;
  return std::string(fields.context);
}

unsigned replicas_of(const cluster::View& view, const std::string& bucket) {
  return std::min(view.bucket(bucket).n, static_cast<unsigned>(view.nodes().size()));
}

kv::WriteTerms write_terms(const KvTerms& terms, const KvFields& fields) {
  return {terms.pw, terms.durability, terms.sloppy, std::string(fields.idempotency_key)};
}

kv::Put put_of(HttpRequest& request, kv::KeyName name, const KvTerms& terms, KvFields& fields) {
  const bool typed = !fields.content_type.empty();
  kv::Put put{std::move(name),
              std::move(request.body),
              std::string(typed ? fields.content_type : default_content_type),
              context_of(fields),
              terms.w,
              request.received + terms.timeout,
              write_terms(terms, fields)};
  put.meta = std::move(fields.meta);
  return put;
}

}  // namespace

Checked<KvOrder> read_order(HttpRequest& request, kv::KeyName name,
                            const std::vector<std::pair<std::string, std::string>>& query,
                            const cluster::View& view) {
  Checked<KvFields> fields = read_fields(request.head);
  if (!fields) return fields.error();
  KvTerms terms;
  if (!query.empty()) {
    const Checked<KvTerms> read = read_terms(query, replicas_of(view, name.bucket));
    if (!read) return read.error();
    terms = *read;
  }

  const Instant deadline = request.received + terms.timeout;
  if (request.head.method == HttpMethod::del)
    return KvOrder{kv::Remove{std::move(name), context_of(*fields), terms.w, deadline,
                              write_terms(terms, *fields)},
                   *std::move(fields)};
  if (request.head.method == HttpMethod::get || request.head.method == HttpMethod::head)
    return KvOrder{kv::Get{std::move(name), terms.r, deadline, terms.pr}, *std::move(fields)};

  std::optional<std::uint64_t> ttl;
  if (fields->ttl.data() != nullptr) {
    ttl = parse_number(fields->ttl);
    if (!ttl)
      return Problem(400, "bad_ttl",
                     "Ouro-TTL is a number of seconds of at most 9 digits; 0: the value stays");
  }
  kv::Put put = put_of(request, std::move(name), terms, *fields);
  put.ttl_seconds = ttl;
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
