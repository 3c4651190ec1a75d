// The routes of one key. They serve plain values here, and pass strong and typed buckets on.
#include "api/data/kv_operation.hpp"
#include "api/data/typed_operation.hpp"
#include "api/data/value_response.hpp"
#include "api/http/digest.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/routes.hpp"
#include "api/http/value_meta.hpp"
#include "runtime/coroutine.hpp"

#include <memory>
#include <optional>
#include <utility>
#include "api/data/preconditions.hpp"
#include "api/http/negotiation.hpp"

namespace ouro::api {
namespace {

Checked<KvOrder> order_of(Call& call) {
  return read_order(call.request, std::move(call.name), call.query, *call.services.metadata.view(),
                    call.services.self);
}

kv::Journey journey_of(const Call& call) { return {call.request.received, call.asked.trace}; }

void tell_timing(HttpResponse& response, const kv::Journey& journey, const Call& call) {
  set_timing(response, journey, call.services.clock.now() - call.request.received);
}

template <class Answer>
void record_key_operation(const Services& services, kv::Operation operation,
                          const kv::KeyName& name, const kv::Journey& journey,
                          const kv::Outcome<Answer>& outcome) {
  if (services.recorder != nullptr)
    services.recorder->record(operation, name, journey, operation_status(outcome));
}

/// A GET or a HEAD. It stays in one place, as the coordinator refers to it if the read has to wait.
struct ValueRead {
  explicit ValueRead(Call& call)
      : services(call.services),
        request(call.request),
        unsent(call.unsent),
        order(order_of(call)),
        journey(journey_of(call)),
        asked(std::move(call.asked)) {}

  const Services& services;
  const HttpRequest& request;
  const Unsent& unsent;
  Checked<KvOrder> order;
  kv::Journey journey;
  Asked asked;
  kv::Outcome<kv::Found> found;
};

Continuation get_from_coordinator(ValueRead& read, kv::Get get) {
  read.found = co_await read.services.coordinator.get(std::move(get), &read.journey);
}

void respond(ValueRead& read, HttpResponse& response) {
  record_key_operation(read.services, kv::Operation::get,
                       std::get<kv::Get>(read.order->operation).name, read.journey, read.found);
  KvFields& fields = read.order->fields;
  std::string accept;
  if (read.found && read.found->values.size() > 1) {
    accept = joined_field(read.request.head, "Accept");
    fields.accept = accept;
  }
  response = response_of(std::move(read.found), fields, read.asked);
  read.unsent.count(response, read.asked);
  set_timing(response, read.journey, read.services.clock.now() - read.request.received);
}

Continuation respond_when_read(std::unique_ptr<ValueRead> read, Continuation rest,
                               HttpResponse& response) {
  if (rest.valid()) co_await std::move(rest);
  kv::Outcome<kv::Found>& found = read->found;
  const bool wants_digest = wants_sha256(read->order->fields.want_repr_digest);
  if (wants_digest && found && found->values.size() == 1) co_await add_digest(found->values[0]);
  respond(*read, response);
}

/// For a bucket that is strong or has a type.
Task<HttpResponse> pass_on(Call&& call, BucketKind kind, Action::Waiting strong_route) {
  if (kind.is_strong) return strong_route(std::move(call));
  return serve_typed_key(std::move(call), kind.type);
}

}  // namespace

BucketKind bucket_kind(const Services& services, std::string_view bucket) {
  const std::shared_ptr<const cluster::View> view = services.metadata.view();
  const cluster::BucketProperties& properties = view->bucket(bucket);
  // To the native API, the items of tables are ordinary values.
  if (properties.conflicts == cluster::Conflicts::strong) return {true};
  return {false, properties.type};
}

Task<void> add_digest(kv::FoundValue& value) {
  if (find_meta(value.meta, meta_sha256).data() != nullptr) co_return;
  const std::string digest = co_await sha256(value.value);
  add_meta(value.meta, meta_sha256, digest);
}

Continuation get_value(Call& call, HttpResponse& response) {
  if (const BucketKind kind = bucket_kind(call.services, call.name.bucket); !kind.is_plain())
    return respond_later(pass_on(std::move(call), kind, get_strong_value), response);
  auto read = std::make_unique<ValueRead>(call);
  if (!read->order) {
    response = problem_response(read->order.error(), read->asked);
    return {};
  }
  kv::Get& get = std::get<kv::Get>(read->order->operation);
  const bool is_head = read->asked.method == HttpMethod::head;
  get.partial.slice = likely_slice(read->order->fields, is_head);
  if (!get.partial.slice.is_whole())
    get.partial.suffices = [&fields = read->order->fields, is_head](const kv::FoundValue& value,
                                                                    WallTime now) {
      return slice_suffices(fields, is_head, value, now);
    };
  kv::EagerReader* const reader = call.services.reader;
  Continuation rest = reader != nullptr ? reader->start_get(get, read->journey, read->found)
                                        : get_from_coordinator(*read, get);
  if (rest.valid() || !read->order->fields.want_repr_digest.empty())
    return respond_when_read(std::move(read), std::move(rest), response);
  respond(*read, response);
  return {};
}

Task<HttpResponse> put_value(Call call) {
  const BucketKind kind = bucket_kind(call.services, call.name.bucket);
  if (!kind.is_plain()) co_return co_await pass_on(std::move(call), kind, put_strong_value);
  Checked<KvOrder> order = order_of(call);
  if (!order) co_return problem_response(order.error(), call.asked);
  kv::Put& put = std::get<kv::Put>(order->operation);
  if (!call.body_sha256.empty()) add_meta(put.meta, meta_sha256, call.body_sha256);
  std::optional<kv::FoundValue> echo;
  if (prefers(order->fields.prefer, "return=representation"))
    echo = kv::FoundValue{put.value, put.content_type, {}, 0, 0, put.meta};
  kv::Journey journey = journey_of(call);
  const kv::KeyName name = put.name;
  const kv::Outcome<kv::Written> written =
      co_await call.services.coordinator.put(std::move(put), &journey);
  record_key_operation(call.services, kv::Operation::put, name, journey, written);
  HttpResponse response = response_of(written, call.asked);
  // It is a wish, and the client has the value.
  if (echo && written && !call.unsent.refuses(echo->value)) {
    echo->value = call.unsent.count(std::move(echo->value));
    add_representation(response, *std::move(echo), *written);
  }
  tell_timing(response, journey, call);
  co_return response;
}

Task<HttpResponse> delete_value(Call call) {
  const BucketKind kind = bucket_kind(call.services, call.name.bucket);
  if (!kind.is_plain()) co_return co_await pass_on(std::move(call), kind, delete_strong_value);
  Checked<KvOrder> order = order_of(call);
  if (!order) co_return problem_response(order.error(), call.asked);
  kv::Journey journey = journey_of(call);
  kv::Remove remove = std::get<kv::Remove>(std::move(order->operation));
  const kv::KeyName name = remove.name;
  const bool has_context = remove.context.has_value();
  const kv::Outcome<kv::Written> written =
      co_await call.services.coordinator.remove(std::move(remove), &journey);
  record_key_operation(call.services, kv::Operation::remove, name, journey, written);
  HttpResponse response = response_of(written, call.asked);
  if (written && value_may_return(*written, has_context)) set_may_return(response);
  tell_timing(response, journey, call);
  co_return response;
}

Task<HttpResponse> patch_value(Call call) {
  const BucketKind kind = bucket_kind(call.services, call.name.bucket);
  if (kind.is_plain())
    co_return problem_response(wrong_type("PATCH", call.name.bucket, kind.type), call.asked);
  co_return co_await pass_on(std::move(call), kind, patch_strong_value);
}

Task<HttpResponse> increment_value(Call call) {
  const cluster::BucketType type = bucket_kind(call.services, call.name.bucket).type;
  if (type == cluster::BucketType::value) return add_to_number(std::move(call));
  return serve_typed_key(std::move(call), type);
}

}  // namespace ouro::api
