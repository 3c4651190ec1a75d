// PUT, GET, HEAD and DELETE of one key.
#include "api/data/kv_operation.hpp"
#include "api/data/value_response.hpp"
#include "api/http/content_coding.hpp"
#include "api/http/digest.hpp"
#include "api/http/routes.hpp"
#include "api/http/value_meta.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <utility>

namespace ouro::api {
namespace {

Checked<KvOrder> order_of(Call& call) {
  return read_order(call.request, std::move(call.name), call.query, *call.services.metadata.view());
}

kv::Journey journey_of(const Call& call) { return {call.request.received, call.asked.trace}; }

void tell_timing(HttpResponse& response, const kv::Journey& journey, const Call& call) {
  set_timing(response, journey, call.services.clock.now() - call.request.received);
}

/// Gives the value the digest that the client wants, if none was kept with it.
Task<void> add_digest(kv::FoundValue& value) {
  if (find_meta(value.meta, meta_sha256).data() != nullptr) co_return;
  const std::string digest = co_await sha256(value.value);
  add_meta(value.meta, meta_sha256, digest);
}

/// Compares the body with its digest, then unpacks it. `digest`: to be kept with the value, if it
/// is that of the value itself.
Task<std::optional<Problem>> receive_body(Call& call, ByteHold& hold, std::string& digest) {
  SharedBytes& body = call.request.body;
  for (const std::string_view name : {"Repr-Digest", "Content-Digest"}) {
    const std::string_view field = call.request.head.field(name);
    if (field.data() == nullptr) continue;
    const Checked<std::string> compared = co_await check_digest(body, field);
    if (!compared) co_return compared.error();
    digest = *compared;
  }
  const std::string_view encoding = call.request.head.field("Content-Encoding");
  const std::optional<Coding> coding = coding_named(encoding);
  if (!coding)
    co_return Problem(415, "unsupported_encoding",
                      "a value may be packed with gzip or zstd; it is kept unpacked");
  if (*coding == Coding::identity) co_return std::nullopt;
  digest.clear();
  const std::size_t size_max = unpacked_max(body.size(), kv::value_size_max);
  if (!hold.resize(size_max)) {
    Problem problem(503, "overloaded", "too many packed values arrive at once: try again");
    problem.retryable = true;
    problem.retry_after = 1;
    co_return problem;
  }
  Checked<SharedBytes> unpacked = co_await unpack(*coding, body, size_max);
  if (!unpacked) co_return unpacked.error();
  body = *std::move(unpacked);
  hold.resize(body.size());
  co_return std::nullopt;
}

/// Most writes have nothing to look at before the coordinator may have them.
bool is_plain(const HttpHead& head) {
  return head.field("Content-Encoding").data() == nullptr &&
         head.field("Repr-Digest").data() == nullptr &&
         head.field("Content-Digest").data() == nullptr;
}

}  // namespace

Task<HttpResponse> get_value(Call call) {
  Checked<KvOrder> order = order_of(call);
  if (!order) co_return problem_response(order.error(), call.asked);
  kv::Journey journey = journey_of(call);
  kv::Get get = std::get<kv::Get>(std::move(order->operation));
  kv::Outcome<kv::Found> found = co_await call.services.coordinator.get(std::move(get), &journey);
  const bool wants_digest = wants_sha256(order->fields.want_repr_digest);
  if (wants_digest && found && found->values.size() == 1) co_await add_digest(found->values[0]);
  HttpResponse response = response_of(std::move(found), order->fields, call.asked);
  call.unsent.count(response, call.asked);
  tell_timing(response, journey, call);
  co_return response;
}

Task<HttpResponse> put_value(Call call) {
  ByteHold hold(call.unpacking);
  std::string digest;
  if (!is_plain(call.request.head)) {
    const std::optional<Problem> problem = co_await receive_body(call, hold, digest);
    if (problem) co_return problem_response(*problem, call.asked);
  }
  Checked<KvOrder> order = order_of(call);
  if (!order) co_return problem_response(order.error(), call.asked);
  kv::Put& put = std::get<kv::Put>(order->operation);
  if (!digest.empty()) add_meta(put.meta, meta_sha256, digest);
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
