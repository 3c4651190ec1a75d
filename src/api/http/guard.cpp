#include "api/http/guard.hpp"

#include "api/http/body_admission.hpp"
#include "api/http/meter.hpp"
#include "api/http/router.hpp"
#include "api/http/unsent.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <memory>
#include <utility>

namespace ouro::api {
namespace {

bool is_for_data(const HttpHead& head) {
  const Route* const route = route_of(head);
  return route != nullptr && route->traffic >= RouteTraffic::key;
}

std::shared_ptr<Account> tenant_account(const HttpHead& head) {
  const RequestAccounts* const accounts = accounts_of(head);
  return accounts != nullptr ? accounts->tenant : nullptr;
}

kv::Tenant* tenant_of(const HttpHead& head) {
  const RequestAccounts* const accounts = accounts_of(head);
  return accounts != nullptr && accounts->tenant ? &accounts->tenant->tenant : nullptr;
}

StepSize step_size(const HttpRequest& request) {
  const bool one_key = route_of(request.head)->traffic == RouteTraffic::key;
  return one_key ? step_of(request.body.size()) : StepSize::large;
}

}  // namespace

HttpHandler::Admission Guard::admit(const HttpHead& head) {
  Admission admission = behind_.admit(head);
  const bool large = head.chunked || head.content_length > large_body;
  if (admission.refusal.status == 0 && large && is_for_data(head) &&
      !door_.open_to(tenant_of(head)))
    admission.refusal = turn_away(head);
  close_if_unready(admission.refusal);
  return admission;
}

Task<HttpResponse> Guard::answer(HttpRequest& request) { return answer_by_start(request); }

Continuation Guard::start(HttpRequest& request, HttpResponse& response) {
  const WorkScope scope(WorkClass::none);
  if (is_for_data(request.head)) {
    RequestAccounts* const accounts = accounts_of(request.head);
    if (accounts != nullptr && meter_ != nullptr) {
      if (!accounts->tenant) meter_->open_batch(*accounts, request.body.view());
      accounts->tenant->active = request.received;
      current_work_class = accounts->tenant->work_class;
    }
    const bool open = door_.open() || door_.open_to(tenant_of(request.head));
    return open ? inside(request, response) : wait_outside(request, response);
  }
  Continuation rest = behind_.start(request, response);
  if (rest.valid()) return unguarded(std::move(rest), response);
  close_if_unready(response);
  return {};
}

Continuation Guard::wait_for_turn(HttpRequest& request, HttpResponse& response) {
  LoopQueue& queue = meter_->queue();
  if (queue.is_shared() && queue.has_backlog()) ++tenant_account(request.head)->usage.delayed;
  const Instant began = clock_.now();
  co_await queue.turn(WorkStage::fresh);
  if (RequestProfile* const profile = profile_of(request.head))
    profile->stages.fair_share = clock_.now() - began;
  Continuation rest = behind_.start(request, response);
  if (rest.valid()) co_await std::move(rest);
}

Continuation Guard::unguarded(Continuation rest, HttpResponse& response) {
  co_await std::move(rest);
  close_if_unready(response);
}

void Guard::close_if_unready(HttpResponse& response) const {
  // A node whose metadata is behind fails requests with 409 stale_epoch.
  const bool failed = response.status == 409 || response.status >= 500;
  if (failed && unready_ && unready_()) response.close = true;
}

Continuation Guard::wait_outside(HttpRequest& request, HttpResponse& response) {
  co_await sleep_until(clock_, clock_.now() + outside);
  if (!door_.open_to(tenant_of(request.head))) {
    response = turn_away(request.head);
    response.close = false;  // a new connection would only cost more
    co_return;
  }
  const std::shared_ptr<Account> account = tenant_account(request.head);
  current_work_class = account ? account->work_class : WorkClass::none;
  Continuation rest = inside(request, response);
  if (rest.valid()) co_await std::move(rest);
}

HttpResponse Guard::turn_away(const HttpHead& head) {
  door_.turn_away();
  if (const std::shared_ptr<Account> account = tenant_account(head);
      account && door_.exceeds_share(account->tenant))
    return refuse_request(behind_, head,
                          {429, "overloaded",
                           "this node is overloaded, and " + account->name +
                               " has more than its share of the requests in progress; nothing was "
                               "done: retry shortly"});
  return refuse_request(
      behind_, head,
      {503, "overloaded",
       "this node is overloaded; nothing was done: retry shortly, or use another node"});
}

Continuation Guard::inside(HttpRequest& request, HttpResponse& response) {
  const bool waits = meter_ != nullptr && !meter_->queue().try_inline(step_size(request));
  Continuation rest = waits ? wait_for_turn(request, response) : behind_.start(request, response);
  if (rest.valid() || lacks_memory(request, response))
    return stay_inside(std::move(rest), request, response);
  const kv::Door::Visit counted(door_);
  close_if_unready(response);
  return {};
}

Continuation Guard::stay_inside(Continuation rest, HttpRequest& request, HttpResponse& response) {
  // A node that is killed may destroy the request before this frame.
  const std::shared_ptr<Account> account = tenant_account(request.head);
  if (account) current_work_class = account->work_class;
  const kv::Door::Visit visit(door_, account ? &account->tenant : nullptr);
  if (rest.valid()) co_await std::move(rest);
  close_if_unready(response);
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
