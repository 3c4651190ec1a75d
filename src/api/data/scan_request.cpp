#include "api/data/scan_request.hpp"

#include "api/data/kv_terms.hpp"
#include "api/http/negotiation.hpp"
#include "api/http/text.hpp"

#include <optional>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

std::optional<Problem> read_sequence(const std::string& value, kv::ListOrder& order) {
  order = value == "key" ? kv::ListOrder::key : kv::ListOrder::token;
  if (value == "key" || value == "token") return std::nullopt;
  return bad_parameter("order must be key (the default) or token");
}

std::optional<Problem> read_one(const std::string& name, const std::string& value, kv::List& list) {
  if (name == "prefix") list.prefix = value;
  if (name == "start") list.start = value;
  if (name == "end") list.end = value;
  if (name == "cursor") list.cursor = value;
  if (name == "limit") return read_list_limit(value, list.limit);
  if (name == "values") return read_flag(name, value, list.values);
  if (name == "reverse") return read_flag(name, value, list.reverse);
  if (name == "partial") return read_flag(name, value, list.partial);
  if (name == "order") return read_sequence(value, list.order);
  return std::nullopt;
}

}  // namespace

std::optional<Problem> read_list_limit(const std::string& value, std::size_t& limit) {
  const std::optional<unsigned> number = parse_number(value);
  limit = number.value_or(0);
  if (limit >= 1 && limit <= kv::list_limit_max) return std::nullopt;
  return bad_parameter("limit must be a number from 1 to " + std::to_string(kv::list_limit_max));
}

bool wants_lines(const HttpHead& head) {
  return asks_for_media(joined_field(head, "Accept"), "application/x-ndjson", "application/json");
}

Checked<bool> wants_flag(const Call& call, std::string_view flag, bool wanted) {
  for (const auto& [name, value] : call.query)
    if (name == flag)
      if (auto problem = read_flag(name, value, wanted)) return *std::move(problem);
  return wanted;
}

Checked<kv::List> read_list(const Call& call) {
  kv::List list;
  list.bucket = call.name.bucket;
  for (const auto& [name, value] : call.query)
    if (auto problem = read_one(name, value, list)) return *std::move(problem);
  const auto view = call.services.metadata.view();
  const Checked<KvTerms> terms = read_terms(call.query, *view, list.bucket, call.services.self);
  if (!terms) return terms.error();
  list.r = terms->r;
  list.pr = terms->pr.value_or(0);
  list.scope = terms->scope;
  list.deadline = call.request.received + terms->timeout;
  return list;
}

}  // namespace ouro::api
