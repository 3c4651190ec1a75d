// Many operations in one request. Each takes the route of the request that it stands for, so it is
// read, refused and answered exactly as if it had been sent alone. Writes of different keys share
// the way to the disks.
#include "api/data/batch_json.hpp"
#include "api/data/kv_operation.hpp"
#include "api/data/kv_terms.hpp"
#include "api/data/meta_headers.hpp"
#include "api/http/authorize.hpp"
#include "api/http/header_policy.hpp"
#include "api/http/meter.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/router.hpp"
#include "api/http/routes.hpp"
#include "kv/model/object.hpp"
#include "kv/model/placed.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>
#include "api/http/digest.hpp"
#include "base/base64.hpp"
#include "base/feature.hpp"
#include "kv/model/sessions.hpp"

namespace ouro::api {
namespace {

Problem too_large() {
  return Problem(413, "batch_too_large",
                 "the values of a batch may total at most " + std::to_string(kv::batch_size_max) +
                     " bytes: split it");
}

Problem answers_too_large() {
  Problem problem(
      503, "batch_full",
      "the batch response has reached " + std::to_string(batch_answers_max) +
          " bytes, so this result was omitted: get the key separately or in another batch");
  problem.retryable = true;
  return problem;
}

/// A batch that is carried out one by one, and how much it has to answer.
struct Batch {
  const Call& call;
  std::size_t answered = 0;  // bytes
  bool full = false;

  /// Keeps an answer, or says in its place that there are enough.
  HttpResponse keep(HttpResponse response, const Asked& asked) {
    const std::size_t size = response.body.size() + meta_header_extent(response).size;
    full = full || (answered > 0 && answered + size > batch_answers_max);
    if (full) return problem_response(answers_too_large(), asked);
    answered += size;
    return response;
  }
};

HttpRequest request_of(const Call& batch, const BatchItem& item) {
  HttpRequest request;
  request.head.method = item.method;
  for (const auto& [name, value] : item.fields) request.head.fields.emplace_back(name, value);
  request.body = item.value;
  request.received = batch.request.received;
  return request;
}

Asked asked_of(const Call& batch, const BatchItem& item) {
  return {item.method, batch.asked.request_id, batch.asked.trace, true};
}

Verb verb_of(const BatchItem& item) {
  if (item.method == HttpMethod::get) return Verb::read;
  return item.method == HttpMethod::del ? Verb::remove : Verb::write;
}

kv::Operation operation_of(const BatchItem& item) {
  if (item.method == HttpMethod::get) return kv::Operation::get;
  return item.method == HttpMethod::del ? kv::Operation::remove : kv::Operation::put;
}

/// The operations do not inherit the request's headers, so one that describes a write is accepted
/// only in a batch that has no such write.
std::optional<Problem> problem_with_value_headers(const Call& call,
                                                  const std::vector<BatchItem>& items) {
  const auto has = [&items](HttpMethod method) {
    return std::ranges::find(items, method, &BatchItem::method) != items.end();
  };
  Route narrowed = *call.caller.route();
  if (has(HttpMethod::del)) narrowed.headers = "Idempotency-Key Ouro-TTL Ouro-Meta-*";
  if (has(HttpMethod::put) || has(HttpMethod::patch) || has(HttpMethod::post))
    narrowed.headers = "Idempotency-Key";
  return problem_with_headers(call.request.head, narrowed);
}

bool has_header(const BatchItem& item, std::string_view header) {
  return std::ranges::any_of(item.fields,
                             [header](const auto& field) { return field.first == header; });
}

bool has_idempotency_key(const BatchItem& item) { return has_header(item, "Idempotency-Key"); }

/// A typed key remembers kv::receipts_max requests, so a resent batch with more would be applied
/// twice. `all_keyed`: the batch has an idempotency key for all of its writes.
std::optional<Problem> problem_with_keyed_writes(const Services& services,
                                                 const std::vector<BatchItem>& items,
                                                 bool all_keyed) {
  if (items.size() <= kv::receipts_max) return std::nullopt;
  std::map<std::pair<std::string_view, std::string_view>, std::size_t> counts;
  for (const BatchItem& item : items) {
    if (item.problem || item.method == HttpMethod::get) continue;
    if (!all_keyed && !has_idempotency_key(item)) continue;
    if (bucket_kind(services, item.name.bucket).type == cluster::BucketType::value) continue;
    if (++counts[{item.name.bucket, item.name.key}] > kv::receipts_max)
      return Problem(413, "batch_too_large",
                     "a batch may have at most " + std::to_string(kv::receipts_max) +
                         " writes with idempotency keys to one document, counter or set: "
                         "combine them, or split the batch");
  }
  return std::nullopt;
}

/// A denied operation is reported in its place, and the others are carried out.
void authorize_operations(const Call& call, std::vector<BatchItem>& items) {
  charge_operations(call, items.size());
  if (call.caller.principal() == nullptr && !audits_data(call)) return;
  for (BatchItem& item : items)
    if (!item.problem)
      item.problem = check_key(call, verb_of(item), item.name.bucket, item.name.key);
}

Task<void> carry_out(Batch& batch, const BatchItem& item, HttpResponse& response) {
  const Call& whole = batch.call;
  const Asked asked = asked_of(whole, item);
  HttpRequest request = request_of(whole, item);
  const bool gets = item.method == HttpMethod::get;
  const std::string target = target_of(item);
  request.head.target = target;
  // For the audit records of what the operation's route checks by itself.
  request.head.method_name = whole.request.head.method_name;
  request.head.peer = whole.request.head.peer;
  const Checked<Match> match = find_route(item.method, target);
  std::optional<Problem> problem = item.problem;
  if (!problem && !match) problem = match.error();
  if (!problem && gets && batch.full) problem = answers_too_large();
  if (!problem) {
    Checked<Named> named = read_target(*match, target);
    // The path may spell a name in another way than the one that was authorized.
    if (named && !(named->name.bucket == item.name.bucket && named->name.key == item.name.key))
      if (auto denied = check_key(whole, verb_of(item), named->name.bucket, named->name.key))
        named = *std::move(denied);
    if (named) {
      Call call{whole.services, request,         std::move(named->name), std::move(named->query),
                asked,          whole.unpacking, whole.unsent,           whole.caller};
      response = co_await match->route->action.run(std::move(call));
      if (gets) response = batch.keep(std::move(response), asked);
      co_return;
    }
    problem = named.error();
  }
  response = problem_response(*problem, asked);
}

/// An operation, and the place for its answer.
struct Place {
  const BatchItem* item;
  BatchResult* result;
};
/// By bucket and key, so that those of one key are carried out one after the other.
using Keys = std::map<std::pair<std::string_view, std::string_view>, std::vector<Place>>;

Task<void> carry_out_in_order(Batch& batch, std::vector<Place> places) {
  for (const Place& place : places) co_await carry_out(batch, *place.item, place.result->response);
}

/// The write that an operation stands for. Nothing for one that has terms of its own, keeps the
/// TTL, is typed, is no write or is wrong: carry_out() does those.
std::optional<kv::Write> plain_write(const Call& batch, const BatchItem& item) {
  const bool replaces = item.method == HttpMethod::put || item.method == HttpMethod::del;
  if (item.problem || !replaces || !item.query.empty()) return std::nullopt;
  if (kv::check_name(item.name) || !bucket_kind(batch.services, item.name.bucket).is_plain())
    return std::nullopt;
  HttpRequest request = request_of(batch, item);
  Checked<KvOrder> order = read_order(request, kv::KeyName(item.name), {},
                                      *batch.services.metadata.view(), batch.services.self);
  if (!order) return std::nullopt;
  auto* const put = std::get_if<kv::Put>(&order->operation);
  auto* const remove = std::get_if<kv::Remove>(&order->operation);
  const kv::WriteTerms& terms = put != nullptr ? put->terms : remove->terms;
  if (terms.keep_ttl) return std::nullopt;
  return put != nullptr ? kv::Write(std::move(*put)) : kv::Write(std::move(*remove));
}

/// Writes that are carried out in one call, and their operations.
struct WriteGroup {
  std::vector<kv::Write> writes;
  std::vector<Place> places;
};

/// Takes the writes that can go together out of `keys`, unless there is only one.
WriteGroup take_group(const Call& batch, Keys& keys) {
  WriteGroup group;
  std::vector<Keys::iterator> taken;
  for (auto at = keys.begin(); at != keys.end(); ++at) {
    if (at->second.size() > 1) continue;
    std::optional<kv::Write> write = plain_write(batch, *at->second.front().item);
    if (!write) continue;
    group.writes.push_back(std::move(*write));
    group.places.push_back(at->second.front());
    taken.push_back(at);
  }
  if (taken.size() < 2) return {};
  for (const Keys::iterator& at : taken) keys.erase(at);
  return group;
}

Task<void> write_together(const Call& batch, WriteGroup group) {
  const Instant deadline = batch.request.received + KvTerms().timeout;
  const OperationTimer timer(batch.services);
  kv::ManyWritten outcomes = co_await batch.services.together->write_together(
      std::move(group.writes), deadline, batch.asked.trace);
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const Place& place = group.places[i];
    timer.record(operation_of(*place.item), place.item->name, operation_status(outcomes[i]));
    const bool deletes = place.item->method == HttpMethod::del;
    const bool may_return = deletes && outcomes[i] &&
                            value_may_return(*outcomes[i], has_header(*place.item, "Ouro-Context"));
    if (outcomes[i] && (outcomes[i]->existed || !deletes) && !may_return)
      place.result->written = std::move(*outcomes[i]);
    else
      place.result->response = response_of(outcomes[i], asked_of(batch, *place.item));
    if (may_return) set_may_return(place.result->response);
  }
}

/// Each operation counts as a request to its bucket.
void charge_buckets(Meter& meter, const std::vector<BatchItem>& items,
                    const std::vector<BatchResult>& results) {
  Account* account = nullptr;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (results[i].response.status == 403) continue;
    const std::string& bucket = items[i].name.bucket;
    if (account == nullptr || account->name != bucket) account = meter.bucket(bucket).get();
    ++account->usage.requests;
    account->usage.received += items[i].value.size();
    account->usage.sent += results[i].response.body.size();
    if (counts_as_error(results[i].response.status)) ++account->usage.errors;
  }
}

/// None of the operations was begun.
HttpResponse refuse(const Call& batch, const std::vector<BatchItem>& items,
                    const Problem& problem) {
  if (batch.services.recorder != nullptr)
    for (const BatchItem& item : items)
      batch.services.recorder->count(operation_of(item), operation_status(problem));
  return problem_response(problem, batch.asked);
}

/// Gives each write that has no idempotency key one made of the batch's and its index.
Task<void> share_idempotency_key(const Services& services, std::string key,
                                 std::vector<BatchItem>& items) {
  constexpr std::string_view field = "Idempotency-Key";
  // A retry may reach another node, which must derive the same keys.
  kv::SessionTag session;
  if (services.metadata.view()->supports(Feature::batch_sessions))
    session = kv::parse_session_key(key);
  SharedBytes bytes(std::move(key));
  const std::string digest = co_await sha256(std::move(bytes));
  const std::string stem = encode_base64(digest, Base64::url) + ".";
  for (std::size_t i = 0; i < items.size(); ++i)
    if (items[i].method != HttpMethod::get && !has_idempotency_key(items[i]))
      items[i].fields.emplace_back(
          field, session ? kv::operation_session_key(session, i) : stem + std::to_string(i));
}

}  // namespace

Task<HttpResponse> run_batch(Call call) {
  const Checked<KvFields> fields = read_fields(call.request.head);
  if (!fields) co_return problem_response(fields.error(), call.asked);
  Checked<std::vector<BatchItem>> items = read_batch(call.request.body);
  if (!items) co_return problem_response(items.error(), call.asked);
  if (const auto problem = problem_with_value_headers(call, *items))
    co_return problem_response(*problem, call.asked);
  std::size_t size = 0;
  for (const BatchItem& item : *items) size += item.value.size();
  if (size > kv::batch_size_max) co_return problem_response(too_large(), call.asked);
  const bool all_keyed = !fields->idempotency_key.empty();
  if (const auto problem = problem_with_keyed_writes(call.services, *items, all_keyed))
    co_return problem_response(*problem, call.asked);
  authorize_operations(call, *items);
  if (all_keyed)
    co_await share_idempotency_key(call.services, std::string(fields->idempotency_key), *items);
  if (!fields->retry.empty())
    for (BatchItem& item : *items)
      if (has_idempotency_key(item)) item.fields.emplace_back("Ouro-Retry", "1");
  call.asked.time = call.services.clock.wall();

  std::vector<BatchResult> results(items->size());
  Keys keys;
  for (std::size_t i = 0; i < items->size(); ++i)
    keys[{(*items)[i].name.bucket, (*items)[i].name.key}].push_back({&(*items)[i], &results[i]});
  Batch batch{call};
  std::vector<Task<void>> operations;
  if (call.services.together != nullptr)
    if (WriteGroup group = take_group(call, keys); !group.writes.empty())
      operations.push_back(write_together(call, std::move(group)));
  for (const auto& [name, places] : keys) operations.push_back(carry_out_in_order(batch, places));
  const kv::Outcome<void> done = co_await call.services.batcher.run(std::move(operations));
  if (!done) co_return refuse(call, *items, problem_of(done.error()));
  if (call.services.meter != nullptr) charge_buckets(*call.services.meter, *items, results);
  HttpResponse response = json_response(call.asked, results_json(results));
  response.body =
      call.unsent.count(std::move(response.body));  // some of it may have changed things
  co_return response;
}

}  // namespace ouro::api
