// POST /v1/query: the keys whose JSON values match a filter.
#include "api/data/query_source.hpp"
#include "api/data/scan_request.hpp"
#include "api/http/authorize.hpp"
#include "api/http/json_reader.hpp"
#include "api/http/routes.hpp"
#include "base/json_numbers.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace {

/// The parser of queries keeps numbers exact, but lacks the bounds of all other request bodies.
std::optional<Problem> problem_with_json(std::string_view body) {
  constexpr std::size_t values_max = 2'000 + kv::query_in_values_max;
  if (body.empty()) return std::nullopt;
  const std::string json = extract_numbers(body).json;  // the reader rejects 1e999
  JsonReader reader(json, JsonLimits{values_max});
  for (const char* const name : {"where", "prefix", "reverse", "limit", "cursor", "fields", "count",
                                 "sum", "min", "max", "group_by"})
    reader.ignore(name);
  return reader.problem();
}

Checked<OpenedList> open_query(const Call& call) {
  const std::string& index = call.name.key;
  if (auto problem = problem_with_json(call.request.body.view())) return *std::move(problem);
  if (!index.empty() && call.services.querier == nullptr)
    return Problem(404, "no_such_route", "this node has no indexes");
  if (index.empty() && is_strong_bucket(call.services, call.name.bucket))
    if (auto problem = problem_with_shard_list(call)) return *std::move(problem);
  Checked<kv::List> list = read_list(call);
  if (!list) return list.error();
  kv::Outcome<kv::QueryBody> query = kv::parse_query(call.request.body.view());
  if (!query) return problem_of(query.error());
  for (const Verb verb : {Verb::list, Verb::read})
    if (auto denied = check_range(call, verb, list->bucket, query->prefix))
      return *std::move(denied);
  const bool lines = !query->aggregation && wants_lines(call.request.head);
  const std::size_t limit =
      query->limit.value_or(lines ? kv::list_limit_default : kv::query_limit_default);
  PageRequest first{std::move(query->cursor), limit, list->deadline, lines};
  const bool limited = query->limit.has_value();
  return OpenedList{query_pages(call.services, *std::move(list), index, *std::move(query)),
                    std::move(first), limited};
}

}  // namespace

Task<HttpResponse> run_query(Call call) {
  Checked<OpenedList> query = open_query(call);
  return pages_response(std::move(call), std::move(query));
}

}  // namespace ouro::api
