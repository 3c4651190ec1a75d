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

Task<HttpResponse> Guard::answer(HttpRequest& request) {
  if (!is_for_data(request.head.target)) return unguarded(behind_.answer(request));
  return door_.open() ? inside(request) : wait_outside(request);
}

Task<HttpResponse> Guard::unguarded(Task<HttpResponse> answer) {
  HttpResponse response = co_await std::move(answer);
  close_if_cut_off(response);
  co_return response;
}

void Guard::close_if_cut_off(HttpResponse& response) const {
  const bool unavailable = response.status == 503 || response.status == 504;
  if (unavailable && cut_off_ && cut_off_()) response.close = true;
}

Task<HttpResponse> Guard::wait_outside(HttpRequest& request) {
  co_await sleep_until(clock_, clock_.now() + outside);
  if (door_.open()) co_return co_await inside(request);
  HttpResponse refusal = turn_away();
  refusal.close = false;  // a new connection would only cost more
  co_return refusal;
}

HttpResponse Guard::turn_away() {
  door_.turn_away();
  return behind_.refuse(
      503, "overloaded",
      "this node is overloaded; nothing was done: retry shortly, or use another node");
}

Task<HttpResponse> Guard::inside(HttpRequest& request) {
  const kv::Door::Visit visit(door_);
  HttpResponse response = co_await behind_.answer(request);
  close_if_cut_off(response);
  if (!lacks_memory(request, response)) co_return response;
  co_return co_await repeat_read(request, std::move(response));
}

bool Guard::lacks_memory(const HttpRequest& request, const HttpResponse& response) const {
  return response.status == 503 && request.head.method == HttpMethod::get && unsent_ != nullptr &&
         unsent_->full();
}

Task<HttpResponse> Guard::repeat_read(HttpRequest& request, HttpResponse rejection) {
  constexpr Duration poll_interval = std::chrono::milliseconds(2);
  const Duration timeout = request_timeout(request.head);
  const Instant until = request.received + timeout - timeout / 5;
  kv::Turns::Turn turn(repeats_, 1);
  const bool admitted = co_await turn.comes(until);
  while (admitted && clock_.now() < until) {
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
