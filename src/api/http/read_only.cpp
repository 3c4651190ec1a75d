#include "api/http/read_only.hpp"

#include "api/http/header_policy.hpp"
#include "api/http/router.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/http_deferral.hpp"

#include <utility>

namespace ouro::api {
namespace {

bool only_asks(const HttpHead& head) {
  if (head.method == HttpMethod::get || head.method == HttpMethod::head) return true;
  const Route* const route = route_of(head.method, head.target);
  return route != nullptr && !is_write(head, *route);
}

void mark_read_only(HttpResponse& response) { response.set("Ouro-Access", "read"); }

Continuation mark_later(Continuation rest, HttpResponse& response) {
  co_await std::move(rest);
  mark_read_only(response);
}

}  // namespace

HttpHandler::Admission ReadOnly::admit(const HttpHead& head) {
  Admission admission = inner_.admit(head);
  const unsigned status = admission.refusal.status;
  if (!closed_ || only_asks(head) || status == 401 || status == http_undecided) return admission;
  admission = Admission();
  admission.refusal = refuse_request(inner_, head,
                                     {403, "read_only",
                                      "this node is read_only: send the request to another member, "
                                      "or change the setting and send this node SIGHUP"});
  return admission;
}

Task<HttpResponse> ReadOnly::answer(HttpRequest& request) { return answer_by_start(request); }

Continuation ReadOnly::start(HttpRequest& request, HttpResponse& response) {
  const bool closed = closed_;
  Continuation rest = inner_.start(request, response);
  if (!closed) return rest;
  if (rest.valid()) return mark_later(std::move(rest), response);
  mark_read_only(response);
  return {};
}

}  // namespace ouro::api
