#include "api/data/typed_operation.hpp"

#include "api/data/kv_terms.hpp"
#include "base/text.hpp"

#include <string>
#include <utility>
#include <variant>

namespace ouro::api {
namespace {

std::string_view advice_for(cluster::BucketType type) {
  switch (type) {
    case cluster::BucketType::document:
      return "a document is read with GET, and written with PUT or PATCH";
    case cluster::BucketType::counter:
      return "a counter is read with GET, and changed with POST KEY?add=N";
    case cluster::BucketType::set:
      return R"(a set is changed with PATCH and a body such as {"add":["a"],"remove":["b"]})";
    case cluster::BucketType::dynamodb:
      return "an item is read with GET, and written through the DynamoDB API";
    case cluster::BucketType::value:
      break;
  }
  return "a value is read with GET, and written with PUT";
}

/// The name of the request's write if `type` lacks it; otherwise empty.
std::string_view unsupported_write(const Call& call, cluster::BucketType type) {
  using Type = cluster::BucketType;
  switch (call.request.head.method) {
    case HttpMethod::put:
      return type == Type::document ? "" : "PUT";
    case HttpMethod::patch:
      if (type == Type::set && query_value(call, "renew") != nullptr) return "renew";
      return type == Type::counter ? "PATCH" : "";
    case HttpMethod::post:
      if (query_value(call, "field") != nullptr) return "add to a field";
      if (const std::string* const decimal = query_value(call, "decimal");
          decimal != nullptr && *decimal != "false" && *decimal != "0")
        return "decimal add";
      if (query_value(call, "add") != nullptr) return type == Type::counter ? "" : "add";
      return type == Type::document ? "" : "POST with a generated key";
    default:
      return "";
  }
}

std::optional<Problem> complete_typed_put(const Call& call, cluster::BucketType type,
                                          const KvFields& fields, kv::Put& put) {
  put.content_type = "application/json";  // whatever the request says
  const bool adds = type == cluster::BucketType::counter;
  if (!adds && call.request.head.method != HttpMethod::patch) return std::nullopt;
  if (!put.meta.empty())
    return Problem(400, "unsupported_field",
                   "only the PUT of a document stores metadata, so nothing was done: send the "
                   "request without Ouro-Meta-*");
  if (!adds) {
    const Checked<bool> renews = read_renew(call, fields);
    if (!renews) return renews.error();
    put.update = *renews ? kv::Update::renew : kv::Update::patch;
    return std::nullopt;
  }
  put.update = kv::Update::add;
  const Checked<std::int64_t> addend = read_addend(call);
  if (!addend) return addend.error();
  put.content_type = "text/plain";
  put.value = SharedBytes(std::to_string(*addend));
  return std::nullopt;
}

}  // namespace

Problem wrong_type(std::string_view what, std::string_view bucket, cluster::BucketType type) {
  std::string detail(what);
  detail.append(" is not supported by bucket ").append(bucket);
  detail.append(", which has type=").append(cluster::name(type));
  detail.append(": ").append(advice_for(type));
  return {409, "wrong_type", std::move(detail)};
}

std::optional<Problem> problem_with_expected_type(std::string_view expected,
                                                  std::string_view bucket,
                                                  cluster::BucketType type) {
  if (expected.data() == nullptr || expected == cluster::name(type)) return std::nullopt;
  return wrong_type("the type in the header Ouro-Type", bucket, type);
}

std::optional<Problem> problem_with_set_parameters(const Query& query, std::string_view bucket,
                                                   cluster::BucketType type) {
  if (type == cluster::BucketType::set) return std::nullopt;
  for (const auto& parameter : query) {
    const std::string_view name = parameter.first;
    if (name != "member" && name != "limit" && name != "cursor") continue;
    if (name != "member" && type == cluster::BucketType::value)
      return bad_parameter(parameter.first + " applies to scans and sets only: leave it out");
    return wrong_type("the parameter " + parameter.first, bucket, type);
  }
  return std::nullopt;
}

Checked<KvOrder> read_typed_order(Call& call, cluster::BucketType type) {
  if (const std::string_view write = unsupported_write(call, type); !write.empty())
    return wrong_type(write, call.name.bucket, type);
  Checked<KvOrder> order = read_order(call.request, kv::KeyName(call.name), call.query,
                                      *call.services.metadata.view(), call.services.self);
  if (!order) return order;
  if (order->fields.context.data() != nullptr)
    return Problem(400, "unsupported_field",
                   "a bucket with type=" + std::string(cluster::name(type)) +
                       " uses no contexts, so nothing was done: send the request without "
                       "Ouro-Context");
  if (auto* const put = std::get_if<kv::Put>(&order->operation))
    if (auto problem = complete_typed_put(call, type, order->fields, *put))
      return *std::move(problem);
  return order;
}

Checked<bool> read_renew(const Call& call, const KvFields& fields) {
  bool renews = false;
  if (const std::string* const text = query_value(call, "renew"))
    if (auto problem = read_flag("renew", *text, renews)) return *std::move(problem);
  if (renews && keeps_ttl(fields))
    return Problem(400, "bad_ttl", "renew sets a new TTL, so the TTL cannot be keep");
  return renews;
}

Checked<std::int64_t> read_addend(const Call& call) {
  if (const std::string* const text = query_value(call, "add"))
    if (const std::optional<std::int64_t> addend = parse_integer<std::int64_t>(*text))
      return *addend;
  return bad_parameter(
      "add must be a 64-bit signed integer; a strong bucket takes other numbers with decimal=true");
}

}  // namespace ouro::api
