#include "api/http/guard.hpp"

#include "api/http/body_admission.hpp"
#include "api/http/unsent.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api {
namespace {

bool is_for_data(std::string_view target) {
  return target.starts_with("/v1/kv/") || target.starts_with("/v1/batch") ||
         target.starts_with("/v1/txn/");
}

}  // namespace

HttpHandler::Admission Guard::admit(const HttpHead& head) {
  Admission admission = behind_.admit(head);
  const bool large = head.chunked || head.content_length > large_body;
  if (admission.refusal.status == 0 && large && is_for_data(head.target) && !door_.open())
    admission.refusal = turn_away();
  close_if_cut_off(admission.refusal);
  return admission;
}

Task<HttpResponse> Guard::answer(HttpRequest& request) { return answer_by_start(request); }

Continuation Guard::start(HttpRequest& request, HttpResponse& response) {
  if (is_for_data(request.head.target))
    return door_.open() ? inside(request, response) : wait_outside(request, response);
  Continuation rest = behind_.start(request, response);
  if (rest.valid()) return unguarded(std::move(rest), response);
  close_if_cut_off(response);
  return {};
}

Continuation Guard::unguarded(Continuation rest, HttpResponse& response) {
  co_await std::move(rest);
  close_if_cut_off(response);
}

void Guard::close_if_cut_off(HttpResponse& response) const {
  const bool unavailable = response.status == 503 || response.status == 504;
  if (unavailable && cut_off_ && cut_off_()) response.close = true;
}

Continuation Guard::wait_outside(HttpRequest& request, HttpResponse& response) {
  co_await sleep_until(clock_, clock_.now() + outside);
  if (!door_.open()) {
    response = turn_away();
    response.close = false;  // a new connection would only cost more
    co_return;
  }
  Continuation rest = inside(request, response);
  if (rest.valid()) co_await std::move(rest);
}

HttpResponse Guard::turn_away() {
  door_.turn_away();
  return behind_.refuse(
      503, "overloaded",
      "this node is overloaded; nothing was done: retry shortly, or use another node");
}

Continuation Guard::inside(HttpRequest& request, HttpResponse& response) {
  Continuation rest = behind_.start(request, response);
  if (rest.valid() || lacks_memory(request, response))
    return stay_inside(std::move(rest), request, response);
  const kv::Door::Visit counted(door_);
  close_if_cut_off(response);
  return {};
}

Continuation Guard::stay_inside(Continuation rest, HttpRequest& request, HttpResponse& response) {
  const kv::Door::Visit visit(door_);
  if (rest.valid()) co_await std::move(rest);
  close_if_cut_off(response);
  if (lacks_memory(request, response))
    response = co_await repeat_read(request, std::move(response));
}

bool Guard::lacks_memory(const HttpRequest& request, const HttpResponse& response) const {
  return response.status == 503 && request.head.method == HttpMethod::get && unsent_ != nullptr &&
         unsent_->full();
}

Task<HttpResponse> Guard::repeat_read(HttpRequest& request, HttpResponse rejection) {
  constexpr Duration poll_interval = std::chrono::milliseconds(2);
  const Duration timeout = request_timeout(request.head);
  const Instant until = request.received + timeout - timeout / 5;
  const LoopSemaphore::Permit permit = co_await repeats_.acquire(clock_, 1, until);
  while (permit.granted() && clock_.now() < until) {
    if (unsent_->full()) {
      co_await sleep_until(clock_, clock_.now() + poll_interval);
      continue;
    }
    HttpResponse response = co_await behind_.answer(request);
    if (!lacks_memory(request, response)) co_return response;
  }
  co_return rejection;
}

}  // namespace ouro::api
