#include "api/http/read_only.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/http_deferral.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::api {
namespace {

/// These are asked with a body, and change nothing.
constexpr std::array<std::string_view, 2> questions{"/v1/cluster/plan", "/v1/ring/what-if"};

bool only_asks(const HttpHead& head) {
  if (head.method == HttpMethod::get || head.method == HttpMethod::head) return true;
  const std::string_view path = head.target.substr(0, head.target.find('?'));
  return head.method == HttpMethod::post && std::ranges::find(questions, path) != questions.end();
}

}  // namespace

HttpHandler::Admission ReadOnly::admit(const HttpHead& head) {
  Admission admission = inner_.admit(head);
  const unsigned status = admission.refusal.status;
  if (!closed_ || only_asks(head) || status == 401 || status == http_undecided) return admission;
  admission = Admission();
  admission.refusal = inner_.refuse(403, "read_only",
                                    "this node is read_only: send the request to another member, "
                                    "or change the setting and send this node SIGHUP");
  return admission;
}

Task<HttpResponse> ReadOnly::answer(HttpRequest& request) {
  return closed_ ? marked(request) : inner_.answer(request);
}

Task<HttpResponse> ReadOnly::marked(HttpRequest& request) {
  HttpResponse response = co_await inner_.answer(request);
  response.set("Ouro-Access", "read");
  co_return response;
}

}  // namespace ouro::api
