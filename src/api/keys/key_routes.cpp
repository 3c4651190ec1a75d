// The routes of one key, in every kind of bucket.
#include "api/http/authorize.hpp"
#include "api/http/digest.hpp"
#include "api/http/location.hpp"
#include "api/http/negotiation.hpp"
#include "api/http/routes.hpp"
#include "api/http/value_meta.hpp"
#include "api/keys/execute.hpp"
#include "api/keys/new_key.hpp"
#include "api/keys/to_http.hpp"
#include "runtime/coroutine.hpp"

#include <memory>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

KeyVerb key_verb(const Call& call) {
  switch (call.request.head.method) {
    case HttpMethod::put:
      return KeyVerb::put;
    case HttpMethod::del:
      return KeyVerb::remove;
    case HttpMethod::patch:
      return KeyVerb::patch;
    case HttpMethod::post:
      return query_value(call, "add") != nullptr ? KeyVerb::add : KeyVerb::put;
    default:
      return KeyVerb::get;
  }
}

/// Takes the name, the query and the body out of `call`.
std::optional<Problem> from_http(Call& call, KeyRequest& request) {
  request.verb = key_verb(call);
  request.kind = bucket_kind(call.services, call.name.bucket);
  request.name = std::move(call.name);
  request.parameters = std::move(call.query);
  request.value = std::move(call.request.body);
  if (auto problem = read_fields(call.request.head, request.fields)) return problem;
  // A document is not stored as it was sent.
  if (!call.body_sha256.empty() && request.verb == KeyVerb::put && !request.kind.is_typed())
    add_meta(request.fields.meta, meta_sha256, call.body_sha256);
  return std::nullopt;
}

/// What a continuation refers to.
struct KeyCall {
  explicit KeyCall(Call&& routed) : call(std::move(routed)) {}

  Call call;
  KeyOperation operation;
};

Continuation respond_when_done(std::unique_ptr<KeyCall> served, Continuation rest,
                               HttpResponse& response) {
  if (rest.valid()) co_await std::move(rest);
  kv::Outcome<kv::Found>& found = served->operation.result.found;
  if (found && found->values.size() == 1 &&
      wants_sha256(served->operation.request.fields.want_repr_digest) &&
      find_meta(found->values[0].meta, meta_sha256).data() == nullptr) {
    const std::string digest = co_await sha256(found->values[0].value);
    add_meta(found->values[0].meta, meta_sha256, digest);
  }
  response = to_http(served->call, served->operation);
}

}  // namespace

BucketKind bucket_kind(const Services& services, std::string_view bucket) {
  const std::shared_ptr<const cluster::View> view = services.metadata.view();
  const cluster::BucketProperties& properties = view->bucket(bucket);
  // To the native API, the items of tables are ordinary values.
  if (properties.conflicts == cluster::Conflicts::strong) return {true};
  return {false, properties.type};
}

Continuation serve_key(Call& call, HttpResponse& response) {
  auto served = std::make_unique<KeyCall>(std::move(call));
  KeyOperation& operation = served->operation;
  operation.result.problem = from_http(served->call, operation.request);
  Continuation rest = operation.result.problem ? Continuation() : execute(served->call, operation);
  if (rest.valid() || !operation.request.fields.want_repr_digest.empty())
    return respond_when_done(std::move(served), std::move(rest), response);
  response = to_http(served->call, operation);
  return {};
}

Task<HttpResponse> add_value(Call call) {
  const Checked<KvFields> fields = read_fields(call.request.head);
  if (!fields) co_return problem_response(fields.error(), call.asked);
  if (fields->idempotency_key.empty()) {
    call.name.key = new_key(call.services.clock.wall(), call.services.random);
  } else {
    // A retry must reach the key of the first attempt, which is where its receipt is.
    SharedBytes name(call.name.bucket + "/" + std::string(fields->idempotency_key));
    const std::string digest = co_await sha256(std::move(name));
    call.name.key = key_from_digest(digest);
  }
  audit_key(call, Verb::write, call.name.key);
  const std::string place =
      location_for(call.request.head, "/v1/kv/" + call.name.bucket + "/" + call.name.key);
  HttpResponse response;
  Continuation rest = serve_key(call, response);
  if (rest.valid()) co_await std::move(rest);
  if (response.status < 300) {
    response.status = 201;  // also for a retry, which finds the key there
    response.set("Location", place);
  }
  co_return response;
}

}  // namespace ouro::api
