#include "api/strong/strong_call.hpp"

#include "api/data/kv_terms.hpp"
#include "api/http/access_gate.hpp"
#include "api/http/kind_remedy.hpp"
#include "api/http/routes.hpp"
#include "api/usage/account.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <array>

namespace ouro::api {
namespace {

constexpr std::array<std::string_view, 10> eventual_parameters{
    "r", "w", "pr", "pw", "sloppy", "consistency", "scope", "durability", "partial", "siblings"};

/// A transaction counts as one operation: a get if it cannot write, a delete if it can only delete,
/// and otherwise a put.
kv::Operation operation_of(const strong::Txn& txn) {
  kv::Operation counted = kv::Operation::get;
  for (const auto* const branch : {&txn.then, &txn.otherwise})
    for (const strong::Operation& operation : *branch) {
      if (operation.kind == strong::Operation::Kind::remove)
        counted = kv::Operation::remove;
      else if (operation.kind != strong::Operation::Kind::get)
        return kv::Operation::put;
    }
  return counted;
}

/// The distinct keys that a transaction names, in order. Ranges name none.
std::vector<std::string> keys_of(const strong::Txn& txn) {
  std::vector<std::string> keys;
  for (const strong::Compare& compare : txn.compare)
    if (!compare.range) keys.push_back(compare.key);
  for (const auto* const branch : {&txn.then, &txn.otherwise})
    for (const strong::Operation& operation : *branch)
      if (!operation.range) keys.push_back(operation.key);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

Task<strong::Outcome<strong::TxnResult>> await_recorded(
    const Call& call, kv::Operation operation, std::vector<std::string> keys,
    Task<strong::Outcome<strong::TxnResult>> executing) {
  const OperationTimer timer(call, call.request.received);
  strong::Outcome<strong::TxnResult> outcome = co_await std::move(executing);
  kv::KeyName name{call.name.bucket, keys.empty() ? std::string() : std::move(keys.front())};
  timer.record(operation, name, operation_status(outcome));
  if (RequestProfile* const profile = profile_of(call.request.head); profile && !keys.empty())
    profile->operations += keys.size() - 1;
  for (std::size_t i = 1; i < keys.size(); ++i) {
    name.key = std::move(keys[i]);
    call.services.recorder.note_key(name);
  }
  co_return outcome;
}

}  // namespace

// Not a coroutine, so that the transaction is routed before its caller checks the retry fence.
Task<strong::Outcome<strong::TxnResult>> execute_recorded(const Call& call, strong::Target target,
                                                          strong::Txn txn) {
  const kv::Operation operation = operation_of(txn);
  std::vector<std::string> keys = keys_of(txn);
  return await_recorded(call, operation, std::move(keys),
                        call.services.strong.execute(std::move(target), std::move(txn)));
}

bool is_strong_bucket(const Services& services, std::string_view bucket) {
  return services.metadata.view()->bucket(bucket).conflicts == cluster::Conflicts::strong;
}

Checked<strong::Target> strong_target(const Call& call) {
  if (!is_strong_bucket(call.services, call.name.bucket))
    return strong_bucket_advice("this request", *call.services.metadata.view(), call.name.bucket);
  for (const auto& [name, value] : call.query) {
    if (name == "order" && value == "token")
      return bad_parameter("order=token does not apply to a strong bucket: it lists in key order");
    if (std::ranges::find(eventual_parameters, name) != eventual_parameters.end())
      return bad_parameter(name + " does not apply to a strong bucket: leave it out");
  }
  const Checked<KvTerms> terms =
      read_terms(call.query, *call.services.metadata.view(), call.name.bucket, call.services.self);
  if (!terms) return terms.error();
  return strong::Target{call.name.bucket, call.request.received + terms->timeout};
}

strong::Caller strong_caller(const Call& call) { return strong_caller(call, call.name.bucket); }

strong::Caller strong_caller(const Call& call, std::string_view bucket) {
  return {std::string(call.caller.user()), call.caller.may_bucket(Verb::bucket_admin, bucket)};
}

HttpResponse failure_response(const strong::Failure& failure, const Asked& asked) {
  HttpResponse response = problem_response(problem_of(failure), asked);
  if (failure.etag != 0) response.set("ETag", '"' + strong::format_revision(failure.etag) + '"');
  return response;
}

void audit_lease_denial(const strong::Failure& failure, const Call& call, std::string_view bucket) {
  if (failure.code == strong::FailureCode::forbidden && call.caller.principal() != nullptr) {
    AuditRecord record;
    record.bucket = bucket;
    record.detail = "the lease belongs to another user";
    call.caller.gate()->record_refusal({call.caller, call.request.head, call.asked.request_id},
                                       problem_of(failure), record);
  }
}

HttpResponse failure_response(const strong::Failure& failure, const Call& call) {
  audit_lease_denial(failure, call, call.name.bucket);
  return failure_response(failure, call.asked);
}

}  // namespace ouro::api
