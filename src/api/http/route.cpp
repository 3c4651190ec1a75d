#include "api/http/route.hpp"

#include "runtime/coroutine.hpp"

namespace ouro::api {
namespace {

Task<HttpResponse> run_to_end(const Action& action, Call call) {
  HttpResponse response;
  Continuation rest = action.start(call, response);
  if (rest.valid()) co_await std::move(rest);
  co_return response;
}

}  // namespace

Continuation Action::start(Call& call, HttpResponse& response) const {
  if (eager != nullptr) return eager(call, response);
  if (waiting != nullptr) return respond_later(waiting(std::move(call)), response);
  response = at_once(call);
  return {};
}

Task<HttpResponse> Action::run(Call call) const {
  return waiting != nullptr ? waiting(std::move(call)) : run_to_end(*this, std::move(call));
}

}  // namespace ouro::api
