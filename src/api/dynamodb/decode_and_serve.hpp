// Decodes a request for items, on a lane if it is large, and passes it to its operation.
#pragma once

#include "api/dynamodb/context.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <string>
#include <utility>

namespace ouro::api::ddb {

template <class Request>
using Decoder = Expected<Request> (*)(Parameter);
template <class Request>
using DecodedHandler = Task<Expected<std::string>> (*)(const Context&, Expected<Request>);

template <class Request>
Task<Expected<std::string>> serve_large(const Context& context, Decoder<Request> decode,
                                        DecodedHandler<Request> serve) {
  Expected<Request> request;
  const auto work = [&] { request = decode(context.body); };
  const std::optional<ApiError> late = co_await run_on_lane(context.call, work);
  if (late) co_return *late;
  co_return co_await serve(context, std::move(request));
}

template <class Request>
Task<Expected<std::string>> decode_and_serve(const Context& context, Decoder<Request> decode,
                                             DecodedHandler<Request> serve) {
  if (needs_lane(context.call.request.body.size())) return serve_large(context, decode, serve);
  return serve(context, decode(context.body));
}

}  // namespace ouro::api::ddb
