#include "api/dynamodb/context.hpp"

#include "api/http/authorize.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <bit>
#include <cstdint>
#include <utility>

namespace ouro::api::ddb {

std::string_view Context::invocation_id() const {
  const std::string_view id = call.request.head.field("amz-sdk-invocation-id");
  return id.empty() ? call.request.head.field("aws-sdk-invocation-id") : id;  // as PHP names it
}

std::optional<ApiError> Context::authorize(Verbs verbs, std::string_view table) const {
  const std::string prefix = std::string(table) + '/';
  for (std::uint32_t left = verbs.bits; left != 0; left &= left - 1) {
    const auto verb = static_cast<Verb>(std::countr_zero(left));
    std::optional<Problem> denial = check_key(call, verb, bucket(), prefix);
    if (!denial) continue;
    denial->detail = "Table " + std::string(table) + ": " + denial->detail;
    return ApiError(*std::move(denial));
  }
  return std::nullopt;
}

Task<std::optional<ApiError>> run_on_lane(const Call& call, Job work) {
  const auto in_time = [&call, &work]() -> Status {
    if (call.services.clock.now() >= call.request.received + request_timeout)
      return Error{ErrorCode::timeout, "Too many large requests are waiting on this node; retry"};
    work();
    return {};
  };
  Task<Status> running = on_lane<void>(call.services.lane, in_time);
  const Status ran = co_await std::move(running);
  if (!ran) co_return unavailable(ran.error().message);
  co_return std::nullopt;
}

}  // namespace ouro::api::ddb
