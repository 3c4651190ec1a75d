// PUT, GET, HEAD and DELETE of one key.
#include "api/data/kv_operation.hpp"
#include "api/data/value_response.hpp"
#include "api/http/digest.hpp"
#include "api/http/routes.hpp"
#include "api/http/value_meta.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <utility>
#include "api/http/negotiation.hpp"

namespace ouro::api {
namespace {

Checked<KvOrder> order_of(Call& call) {
  return read_order(call.request, std::move(call.name), call.query, *call.services.metadata.view());
}

kv::Journey journey_of(const Call& call) { return {call.request.received, call.asked.trace}; }

void tell_timing(HttpResponse& response, const kv::Journey& journey, const Call& call) {
  set_timing(response, journey, call.services.clock.now() - call.request.received);
}

}  // namespace

Task<void> add_digest(kv::FoundValue& value) {
  if (find_meta(value.meta, meta_sha256).data() != nullptr) co_return;
  const std::string digest = co_await sha256(value.value);
  add_meta(value.meta, meta_sha256, digest);
}

Task<HttpResponse> get_value(Call call) {
  if (is_strong_bucket(call.services, call.name.bucket))
    co_return co_await get_strong_value(std::move(call));
  Checked<KvOrder> order = order_of(call);
  if (!order) co_return problem_response(order.error(), call.asked);
  kv::Journey journey = journey_of(call);
  kv::Get get = std::get<kv::Get>(std::move(order->operation));
  kv::Outcome<kv::Found> found = co_await call.services.coordinator.get(std::move(get), &journey);
  const bool wants_digest = wants_sha256(order->fields.want_repr_digest);
  if (wants_digest && found && found->values.size() == 1) co_await add_digest(found->values[0]);
  std::string accept;
  if (found && found->values.size() > 1) {
    accept = joined_field(call.request.head, "Accept");
    order->fields.accept = accept;
  }
  HttpResponse response = response_of(std::move(found), order->fields, call.asked);
  call.unsent.count(response, call.asked);
  tell_timing(response, journey, call);
  co_return response;
}

Task<HttpResponse> put_value(Call call) {
  if (is_strong_bucket(call.services, call.name.bucket))
    co_return co_await put_strong_value(std::move(call));
  Checked<KvOrder> order = order_of(call);
  if (!order) co_return problem_response(order.error(), call.asked);
  kv::Put& put = std::get<kv::Put>(order->operation);
  if (!call.body_sha256.empty()) add_meta(put.meta, meta_sha256, call.body_sha256);
  std::optional<kv::FoundValue> echo;
  if (prefers(order->fields.prefer, "return=representation"))
    echo = kv::FoundValue{put.value, put.content_type, {}, 0, 0, put.meta};
  kv::Journey journey = journey_of(call);
  const kv::Outcome<kv::Written> written =
      co_await call.services.coordinator.put(std::move(put), &journey);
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
  if (is_strong_bucket(call.services, call.name.bucket))
    co_return co_await delete_strong_value(std::move(call));
  Checked<KvOrder> order = order_of(call);
  if (!order) co_return problem_response(order.error(), call.asked);
  kv::Journey journey = journey_of(call);
  kv::Remove remove = std::get<kv::Remove>(std::move(order->operation));
  const kv::Outcome<kv::Written> written =
      co_await call.services.coordinator.remove(std::move(remove), &journey);
  HttpResponse response = response_of(written, call.asked);
  tell_timing(response, journey, call);
  co_return response;
}

}  // namespace ouro::api
