#include "tests/node/sim_transport.hpp"

#include "base/check.hpp"
#include "runtime/http_deferral.hpp"
#include "sim/run.hpp"

#include <memory>
#include <utility>

namespace ouro::node {
namespace {

using consistency::RestRequest;
using consistency::RestResponse;

HttpMethod http_method_named(const std::string& name) {
  if (name == "GET") return HttpMethod::get;
  if (name == "PUT") return HttpMethod::put;
  if (name == "PATCH") return HttpMethod::patch;
  return name == "POST" ? HttpMethod::post : HttpMethod::del;
}

/// It is destroyed if the node dies.
Task<void> serve_rest(HttpHandler& handler, const Clock& clock, RestRequest sent,
                      std::shared_ptr<Inbox<RestResponse>> inbox) {
  const HttpResponse response = co_await answer_rest(handler, clock, std::move(sent));
  RestResponse received;
  received.status = response.status;
  received.body = response.body.view();
  for (const auto& [name, value] : response.fields) {
    if (name == "ETag") received.etag = value.substr(1, value.size() - 2);
    if (name == "Ouro-Expires") received.expires = value;
    if (name == "Ouro-Warning") received.warnings += value;
  }
  inbox->send(std::move(received));
}

Task<bool> run_to_end(Task<void> task) {
  co_await std::move(task);
  co_return true;
}

}  // namespace

Task<HttpResponse> answer_rest(HttpHandler& handler, const Clock& clock, RestRequest sent) {
  HttpRequest request;
  request.head.method = http_method_named(sent.method);
  request.head.method_name = sent.method;
  request.head.target = sent.target;
  request.head.fields.assign(sent.fields.begin(), sent.fields.end());
  request.head.content_length = sent.body.size();
  request.head.has_content_length = !sent.body.empty();
  request.received = clock.now();
  HttpResponse response;
  do {
    HttpHandler::Admission admission = handler.admit(request.head);
    request.head.route = admission.route;
    response = std::move(admission.refusal);
    if (response.status == http_undecided) response = co_await handler.answer(request);
  } while (response.status == http_undecided);
  if (response.status == 0) {
    request.body = SharedBytes(std::move(sent.body));
    response = co_await handler.answer(request);
  }
  co_return response;
}

Task<RestResponse> SimTransport::send(std::uint64_t node, RestRequest request) {
  const NodeId at = cluster_.nodes()[node % cluster_.nodes().size()];
  std::optional<RestResponse> response;
  const bool serves = cluster_.running(at) && cluster_.ready(at) && !cluster_.failure(at);
  if (serves) {
    const Instant deadline = cluster_.clock().now() + request.timeout;
    const std::size_t index = sent_++ % cluster_.machine(at).options().loops;
    auto& loop = cluster_.machine(at).world().loop(index);
    const auto inbox = std::make_shared<Inbox<RestResponse>>(cluster_.clock());
    asio::co_spawn(
        loop.executor(),
        serve_rest(cluster_.node(at).http(index), loop.clock(), std::move(request), inbox),
        [](const std::exception_ptr& escaped) { check(escaped == nullptr); });
    response = co_await inbox->next(deadline);
  }
  if (!response) response.emplace().delivered = serves;
  if (response->status == 0 || response->status >= 500) ++failures_;
  co_return *std::move(response);
}

Task<void> SimTransport::delay(Duration time) {
  return sleep_until(cluster_.clock(), cluster_.clock().now() + time);
}

SimTransport::Running SimTransport::start(Task<void> task) {
  return sim::start(cluster_.scheduler(), sim::outside, run_to_end(std::move(task)));
}

void SimTransport::await(const Running& running) {
  check(cluster_.wait(std::chrono::hours(1), [&running] { return running->has_value(); }));
}

consistency::RestResponse SimTransport::ask(std::uint64_t node, consistency::RestRequest request) {
  constexpr Duration limit = std::chrono::minutes(2);
  auto sending = send(node, std::move(request));
  return sim::run(cluster_.scheduler(), sim::outside, std::move(sending), limit).value();
}

void SimTransport::complete(Task<void> task) {
  check(sim::run(cluster_.scheduler(), sim::outside, std::move(task), std::chrono::hours(1)));
}

}  // namespace ouro::node
