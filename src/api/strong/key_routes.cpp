// GET, PUT, DELETE and add of one key in a strong bucket, and transactions over several.
#include "api/data/kv_operation.hpp"
#include "api/data/kv_terms.hpp"
#include "api/data/preconditions.hpp"
#include "api/data/typed_operation.hpp"
#include "api/data/value_response.hpp"
#include "api/http/authorize.hpp"
#include "api/http/digest.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/routes.hpp"
#include "api/http/value_meta.hpp"
#include "api/strong/conditions.hpp"
#include "api/strong/request_json.hpp"
#include "api/strong/response_json.hpp"
#include "api/strong/strong_call.hpp"
#include "base/feature.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

using KeyVerb = strong::Operation::Kind;

/// A request for one key, as a transaction with one operation.
struct KeyRequest {
  strong::Target target;
  strong::Txn txn;
  KvFields fields;
};

std::optional<Problem> read_conditions(const Call& call, const KvFields& fields, strong::Txn& txn) {
  txn.idempotency_key = fields.idempotency_key;
  txn.caller = strong_caller(call);
  if (fields.if_match.data() != nullptr) txn.if_match = parse_etags(fields.if_match);
  if (fields.if_none_match.data() != nullptr) txn.if_none_match = parse_etags(fields.if_none_match);
  if (fields.if_fence.data() == nullptr) return std::nullopt;
  Checked<strong::Fence> fence = parse_fence(fields.if_fence);
  if (!fence) return fence.error();
  txn.fence = *std::move(fence);
  return check_key(call, Verb::lock, call.name.bucket, txn.fence->lock);
}

Checked<KeyRequest> read_key_request(Call& call, KeyVerb verb) {
  constexpr cluster::BucketType type = cluster::BucketType::value;
  Checked<strong::Target> target = strong_target(call);
  // An add that is meant for a counter also comes here if the bucket is not strong.
  if (!target)
    return problem_with_expected_type(call.request.head.field("Ouro-Type"), call.name.bucket, type)
        .value_or(target.error());
  if (auto problem = problem_with_set_parameters(call.query, call.name.bucket, type))
    return *std::move(problem);
  Checked<KvFields> fields = read_fields(call.request.head);
  if (!fields) return fields.error();
  // A client that patches documents need not know which kind of bucket holds them.
  if (verb != KeyVerb::patch || fields->bucket_type != "document")
    if (auto problem = problem_with_expected_type(fields->bucket_type, call.name.bucket, type))
      return *std::move(problem);
  if (fields->context.data() != nullptr)
    return Problem(400, "bad_context",
                   "a strong bucket has no contexts: send If-Match with the ETag that you read");
  KeyRequest request{*std::move(target), {}, *std::move(fields)};
  strong::Operation& operation = request.txn.then.emplace_back();
  operation.kind = verb;
  operation.key = std::move(call.name.key);
  if (verb == KeyVerb::get) return request;
  if (auto problem = read_conditions(call, request.fields, request.txn)) return *std::move(problem);
  return request;
}

std::optional<Problem> read_put(Call& call, KvFields& fields, strong::Operation& put) {
  const Checked<std::optional<std::uint64_t>> ttl = read_ttl(fields);
  if (!ttl) return ttl.error();
  put.ttl_seconds = *ttl;
  put.keep_ttl = keeps_ttl(fields);
  put.value = std::move(call.request.body);
  put.content_type = stored_content_type(fields);
  put.meta = std::move(fields.meta);
  if (!call.body_sha256.empty()) add_meta(put.meta, meta_sha256, call.body_sha256);
  if (fields.lease.data() != nullptr) put.lease = revision_or_zero(fields.lease);
  return std::nullopt;
}

std::optional<Problem> read_patch(Call& call, const KvFields& fields, strong::Operation& patch) {
  if (!fields.meta.empty() || fields.lease.data() != nullptr)
    return Problem(400, "unsupported_field",
                   "a patch keeps the key's metadata and lease, so nothing was done: send the "
                   "request without Ouro-Meta-* and Ouro-Lease");
  const Checked<std::optional<std::uint64_t>> ttl = read_ttl(fields);
  if (!ttl) return ttl.error();
  const Checked<bool> renews = read_renew(call, fields);
  if (!renews) return renews.error();
  patch.ttl_seconds = *ttl;
  patch.renew = *renews;
  patch.content_type = "application/json";
  patch.value = std::move(call.request.body);
  return problem_with_patch(patch.value.view());
}

std::optional<Problem> read_strong_addend(const Call& call, strong::Operation& add) {
  bool is_decimal = false;
  if (const std::string* const flag = query_value(call, "decimal"))
    if (auto problem = read_flag("decimal", *flag, is_decimal)) return problem;
  if (is_decimal) {
    const std::string* const text = query_value(call, "add");
    if (text == nullptr || text->empty()) return bad_parameter("add must be a number");
    add.value = SharedBytes(*text);
    return std::nullopt;
  }
  const Checked<std::int64_t> addend = read_addend(call);
  if (!addend) return addend.error();
  add.by = *addend;
  return std::nullopt;
}

std::optional<Problem> read_add(const Call& call, const KvFields& fields, strong::Operation& add) {
  if (auto problem = read_strong_addend(call, add)) return problem;
  const Checked<std::optional<std::uint64_t>> ttl = read_ttl(fields);
  if (!ttl) return ttl.error();
  const std::string* const field = query_value(call, "field");
  if (field != nullptr && field->empty()) return bad_parameter("field must not be empty");
  add.ttl_seconds = *ttl;
  if (field != nullptr) add.field = *field;
  add.content_type = field != nullptr ? "application/json" : "text/plain";
  return std::nullopt;
}

/// Fills in Ouro-Replicas and the like. Every read and write is confirmed by a majority.
template <class Answer>
Answer by_majority(const Call& call, unsigned Answer::*count) {
  const auto view = call.services.metadata.view();
  Answer answer;
  answer.replicas =
      std::min(view->bucket(call.name.bucket).n, static_cast<unsigned>(view->nodes().size()));
  answer.*count = answer.primaries = answer.replicas / 2 + 1;
  answer.epoch = view->epoch();
  return answer;
}

kv::Written written_of(const Call& call, const strong::OperationResult& result) {
  kv::Written written = by_majority(call, &kv::Written::acknowledged);
  written.existed = result.existed;
  if (result.kind != KeyVerb::remove) written.etag = strong::format_revision(result.value.etag);
  return written;
}

HttpResponse timed(HttpResponse response, const Call& call) {
  set_timing(response, kv::Journey(), call.services.clock.now() - call.request.received);
  return response;
}

Task<strong::Outcome<strong::TxnResult>> execute_key_request(const Call& call,
                                                             KeyRequest& request) {
  return execute_recorded(call, std::move(request.target), std::move(request.txn));
}

std::optional<Problem> check_txn_range(const Call& call, Verb verb, const strong::TxnRange& range) {
  return check_range(call, verb, call.name.bucket, range.prefix, range.start, range.end);
}

/// A get needs what a scan does.
std::optional<Problem> authorize_range(const Call& call, const strong::Operation& operation) {
  if (operation.kind == KeyVerb::remove)
    return check_txn_range(call, Verb::remove, *operation.range);
  auto denied = check_txn_range(call, Verb::list, *operation.range);
  if (denied || operation.keys_only) return denied;
  return check_txn_range(call, Verb::read, *operation.range);
}

std::optional<Problem> authorize_operation(const Call& call, const strong::Operation& operation) {
  if (operation.range) return authorize_range(call, operation);
  const std::string& bucket = call.name.bucket;
  if (operation.kind == KeyVerb::remove)
    return check_key(call, Verb::remove, bucket, operation.key);
  if (operation.kind == KeyVerb::get || operation.kind == KeyVerb::add)
    if (auto denied = check_key(call, Verb::read, bucket, operation.key)) return denied;
  if (operation.kind == KeyVerb::get) return std::nullopt;
  const std::string lease = operation.lease ? strong::format_revision(*operation.lease) : "";
  return check_write(call, operation.key, lease);
}

/// Checks both branches, since a denial must not reveal which one would run.
std::optional<Problem> authorize_txn(const Call& call, const strong::Txn& txn) {
  using On = strong::Compare::Target;
  const std::string& bucket = call.name.bucket;
  charge_operations(call, std::max({txn.compare.size(), txn.then.size(), txn.otherwise.size()}));
  if (txn.fence)
    if (auto denied = check_key(call, Verb::lock, bucket, txn.fence->lock)) return denied;
  for (const strong::Compare& compare : txn.compare) {
    if (compare.range) {
      if (auto denied = check_txn_range(call, Verb::list, *compare.range)) return denied;
      continue;
    }
    // A conditional PUT tells a writer as much.
    const bool as_precondition = (compare.target == On::etag || compare.target == On::exists) &&
                                 compare.field.empty() &&
                                 !call.caller.may(Verb::read, bucket, compare.key) &&
                                 call.caller.may(Verb::write, bucket, compare.key);
    if (as_precondition) continue;
    if (auto denied = check_key(call, Verb::read, bucket, compare.key)) return denied;
  }
  for (const auto* const branch : {&txn.then, &txn.otherwise})
    for (const strong::Operation& operation : *branch)
      if (auto denied = authorize_operation(call, operation)) return denied;
  return std::nullopt;
}

/// Reads only the slice that the request is likely to need, and the whole value if that was too
/// little. Both reads are recorded as one operation.
Task<strong::Outcome<strong::TxnResult>> read_needed_bytes(const Call& call, KeyRequest& request,
                                                           ByteSlice slice, WallTime now) {
  const auto suffices = [&](const strong::Value& value) {
    const bool is_head = call.asked.method == HttpMethod::head;
    return value.partial_size == 0 ||
           (value.bytes.size() == slice.size_in(value.partial_size) &&
            slice_suffices(request.fields, is_head, found_value(value, now), now));
  };
  const OperationTimer timer(call.services, call.request.received);
  const kv::KeyName name{call.name.bucket, request.txn.then.front().key};
  KeyRequest partial = request;
  partial.txn.slice = slice;
  strong::Outcome<strong::TxnResult> outcome =
      co_await call.services.strong->execute(std::move(partial.target), std::move(partial.txn));
  if (outcome && !suffices(outcome->results.front().value))
    outcome =
        co_await call.services.strong->execute(std::move(request.target), std::move(request.txn));
  timer.record(kv::Operation::get, name, operation_status(outcome));
  co_return outcome;
}

}  // namespace

Task<HttpResponse> get_strong_value(Call call) {
  Checked<KeyRequest> request = read_key_request(call, KeyVerb::get);
  if (!request) co_return problem_response(request.error(), call.asked);
  const ByteSlice slice = likely_slice(request->fields, call.asked.method == HttpMethod::head);
  const bool whole =
      slice.is_whole() || !call.services.metadata.view()->supports(Feature::value_files);
  const WallTime began = call.services.clock.wall();
  auto reading =
      whole ? execute_key_request(call, *request) : read_needed_bytes(call, *request, slice, began);
  strong::Outcome<strong::TxnResult> outcome = co_await std::move(reading);
  if (!outcome) co_return timed(failure_response(outcome.error(), call), call);
  strong::OperationResult& result = outcome->results.front();
  const strong::Revision lease = result.value.lease;
  kv::Found found = by_majority(call, &kv::Found::answered);
  // The conditions of a partial value were judged at `began`.
  found.as_of = result.value.partial_size != 0 ? began : call.services.clock.wall();
  if (result.existed) found.values.push_back(found_value(std::move(result.value), found.as_of));
  if (result.existed && wants_sha256(request->fields.want_repr_digest))
    co_await add_digest(found.values.front());
  HttpResponse response = found_response(std::move(found), request->fields, call.asked);
  if (lease != 0) response.set("Ouro-Lease", strong::format_revision(lease));
  call.unsent.count(response, call.asked);
  co_return timed(std::move(response), call);
}

Task<HttpResponse> put_strong_value(Call call) {
  Checked<KeyRequest> request = read_key_request(call, KeyVerb::put);
  if (!request) co_return problem_response(request.error(), call.asked);
  strong::Operation& put = request->txn.then.front();
  if (const auto problem = read_put(call, request->fields, put))
    co_return problem_response(*problem, call.asked);
  std::optional<kv::FoundValue> echo;
  if (prefers(request->fields.prefer, "return=representation"))
    echo = kv::FoundValue{put.value, put.content_type, {}, 0, 0, put.meta};
  const strong::Outcome<strong::TxnResult> outcome = co_await execute_key_request(call, *request);
  if (!outcome) co_return timed(failure_response(outcome.error(), call), call);
  const kv::Written written = written_of(call, outcome->results.front());
  HttpResponse response = written_response(written, call.asked);
  if (echo && !call.unsent.refuses(echo->value)) {
    echo->value = call.unsent.count(std::move(echo->value));
    add_representation(response, *std::move(echo), written);
  }
  co_return timed(std::move(response), call);
}

Task<HttpResponse> patch_strong_value(Call call) {
  Checked<KeyRequest> request = read_key_request(call, KeyVerb::patch);
  if (!request) co_return problem_response(request.error(), call.asked);
  if (const auto problem = read_patch(call, request->fields, request->txn.then.front()))
    co_return problem_response(*problem, call.asked);
  const strong::Outcome<strong::TxnResult> outcome = co_await execute_key_request(call, *request);
  if (!outcome) co_return timed(failure_response(outcome.error(), call), call);
  HttpResponse response = written_response(written_of(call, outcome->results.front()), call.asked);
  response.status = 204;  // even if it created the key, as for a document
  co_return timed(std::move(response), call);
}

Task<HttpResponse> delete_strong_value(Call call) {
  Checked<KeyRequest> request = read_key_request(call, KeyVerb::remove);
  if (!request) co_return problem_response(request.error(), call.asked);
  const strong::Outcome<strong::TxnResult> outcome = co_await execute_key_request(call, *request);
  if (!outcome) co_return timed(failure_response(outcome.error(), call), call);
  HttpResponse response = written_response(written_of(call, outcome->results.front()), call.asked);
  if (outcome->may_return) set_may_return(response);
  co_return timed(std::move(response), call);
}

Task<HttpResponse> add_to_number(Call call) {
  if (const auto denied = check_key(call, Verb::read, call.name.bucket, call.name.key))
    co_return problem_response(*denied, call.asked);
  Checked<KeyRequest> request = read_key_request(call, KeyVerb::add);
  if (!request) co_return problem_response(request.error(), call.asked);
  if (const auto problem = read_add(call, request->fields, request->txn.then.front()))
    co_return problem_response(*problem, call.asked);
  const strong::Outcome<strong::TxnResult> outcome = co_await execute_key_request(call, *request);
  if (!outcome) co_return timed(failure_response(outcome.error(), call), call);
  HttpResponse response = written_response(written_of(call, outcome->results.front()), call.asked);
  set_sum(response, outcome->results.front().value.bytes);
  co_return timed(std::move(response), call);
}

Task<HttpResponse> run_txn(Call call) {
  Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const Checked<KvFields> fields = read_fields(call.request.head);
  if (!fields) co_return problem_response(fields.error(), call.asked);
  Checked<strong::Txn> txn = parse_txn(call.request.body.view());
  if (!txn) co_return problem_response(txn.error(), call.asked);
  if (const auto denied = authorize_txn(call, *txn))
    co_return problem_response(*denied, call.asked);
  txn->idempotency_key = fields->idempotency_key;
  txn->caller = strong_caller(call);
  const strong::Outcome<strong::TxnResult> outcome =
      co_await execute_recorded(call, *std::move(target), *std::move(txn));
  if (!outcome) co_return timed(failure_response(outcome.error(), call), call);
  HttpResponse response = json_response(call.asked, txn_result_json(*outcome));
  if (outcome->may_return) set_may_return(response);
  response.body =
      call.unsent.count(std::move(response.body));  // never refused: it may have written
  co_return timed(std::move(response), call);
}

}  // namespace ouro::api
