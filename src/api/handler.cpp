#include "api/handler.hpp"

#include "api/http/access_gate.hpp"
#include "api/http/authorize.hpp"
#include "api/http/body_admission.hpp"
#include "api/http/cluster_check.hpp"
#include "api/http/content_coding.hpp"
#include "api/http/meter.hpp"
#include "api/http/metered_stream.hpp"
#include "api/http/origin.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/reservation.hpp"
#include "api/http/router.hpp"
#include "api/http/slow_request.hpp"
#include "api/http/supervision.hpp"
#include "api/http/text.hpp"
#include "api/monitoring/vitals/http_counts.hpp"
#include "api/usage/account.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/http_deferral.hpp"

#include <fmt/compile.h>

#include <algorithm>
#include <optional>
#include <utility>
#include "api/http/header_policy.hpp"
#include "api/http/negotiation.hpp"
#include "api/http/request_body.hpp"

namespace ouro::api {
namespace {

/// Its address is the HttpHead::route of a request whose admission is undecided.
constexpr char undecided_route = 0;

bool announces_body(const HttpHead& head) { return head.chunked || head.content_length > 0; }

HttpResponse undecided() {
  HttpResponse response;
  response.status = http_undecided;
  return response;
}

Continuation reject(const Problem& problem, const Asked& asked, HttpResponse& response) {
  response = problem_response(problem, asked);
  return {};
}

bool has_encoded_body(const Route& route, const HttpHead& head) {
  return route.body_max > 0 && needs_decoding(head);
}

Task<HttpResponse> run_route(const Route& route, Call call) {
  if (has_encoded_body(route, call.request.head)) return decode_and_run(route, std::move(call));
  return route.action.run(std::move(call));
}

/// The class of a request that Guard does not queue. Probes, leases and locks are exempt.
WorkClass class_of(const Route& route, const Call& call) {
  if (route.traffic == RouteTraffic::watch) return work_class_of(call.request.head);
  const std::string_view path = route.path;
  const bool probes = path == "/livez" || path == "/readyz" || path == "/startupz";
  if (probes || route.traffic == RouteTraffic::coordination) return WorkClass::none;
  const bool moves_records = path == "/v1/backup/records/{bucket}" ||
                             path == "/v1/backup/changes/{bucket}" || path == "/v1/backup/scan" ||
                             path == "/v1/backup/check";
  return moves_records ? WorkClass::backups : WorkClass::administration;
}

Task<HttpResponse> run_in_turn(const Route& route, Call call) {
  current_work_class = class_of(route, call);
  co_await call.services.meter.queue().turn(WorkStage::fresh);
  co_return co_await run_route(route, std::move(call));
}

/// Guard has already given a tenant's request its turn.
bool needs_turn(const Route& route, const Call& call) {
  if (route.traffic >= RouteTraffic::key) return false;
  const WorkScope scope(class_of(route, call));
  return !call.services.meter.queue().try_inline();
}

Continuation start_route(const Route& route, Call& call, HttpResponse& response) {
  const RouteRunner run = needs_turn(route, call) ? run_in_turn : run_route;
  if (needs_supervision(call.caller))
    return respond_later(run_supervised(run, std::move(call)), response);
  if (run != run_route) return respond_later(run(route, std::move(call)), response);
  if (has_encoded_body(route, call.request.head))
    return respond_later(decode_and_run(route, std::move(call)), response);
  return route.action.start(call, response);
}

Continuation start_metered(const Route& route, Call& call, HttpResponse& response) {
  Clock& clock = call.services.clock;
  RequestAccounts* const accounts = accounts_of(call.request.head);
  if (accounts != nullptr && !call.request.body.empty()) {
    accounts->charge_bytes(call.request.body.size(), 0, clock);
    accounts->profile.request_bytes = call.request.body.size();
  }
  const bool may_stream =
      route.traffic == RouteTraffic::many_keys || route.traffic == RouteTraffic::watch;
  if (!may_stream || accounts == nullptr) return start_route(route, call, response);
  return meter_stream(start_route(route, call, response), response, *accounts, clock);
}

std::optional<Problem> problem_with_body(const HttpHead& head, const Route& route) {
  if (head.content_length <= route.body_max) return std::nullopt;
  if (route.body_max == 0)
    return Problem(400, "body_not_allowed",
                   "this request does not accept a body: omit the body, or use another method");
  const std::string size = std::to_string(head.content_length);
  const std::string limit = std::to_string(route.body_max);
  if (route.path == "/v1/kv/{bucket}/{key}")
    return Problem(413, "value_too_large",
                   "the value has " + size + " bytes: at most " + limit +
                       " are allowed, so split it over several keys");
  if (route.path.starts_with("/v1/txn/"))
    return Problem(413, "txn_too_large",
                   "the transaction has " + size + " bytes: at most " + limit + " are allowed");
  return Problem(413, "body_too_large",
                 "the body has " + size + " bytes: at most " + limit + " are allowed");
}

/// What a client may call its request: it is shown in answers and logs.
bool is_request_id(std::string_view text) {
  constexpr std::size_t size_max = 64;
  return !text.empty() && text.size() <= size_max && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  });
}

/// `tracestate` may come in several fields, which are one list.
SharedBytes state_of(const HttpHead& head) {
  std::string state;
  for (const auto& [name, value] : head.fields)
    if (same_ignoring_case(name, "tracestate"))
      state.append(state.empty() ? "" : ",").append(value);
  return is_tracestate(state) ? SharedBytes(std::move(state)) : SharedBytes();
}

/// Found when the request was let in. (One that did not come by there has none.)
Checked<Match> match_of(const HttpHead& head) {
  if (head.route == nullptr) return find_route(head.method, head.target);
  return match_known(*static_cast<const Route*>(head.route), head.target);
}

/// The response to a request that is followed, whose span ends with it.
Continuation followed(Continuation rest, const HttpResponse& response, OpenSpan span) {
  if (rest.valid()) co_await std::move(rest);
  span.note("http.response.status_code", std::int64_t{response.status});
  if (response.status >= 500) span.fail();
  span.end();
}

Continuation with_cluster_header(Continuation rest, HttpResponse& response, std::string value) {
  if (rest.valid()) co_await std::move(rest);
  response.set(cluster_header, value);
}

/// 15 digits: the longest string that needs no allocation.
std::string new_request_id(std::uint64_t random) {
  return fmt::format(FMT_COMPILE("{:015x}"), random & 0x0fff'ffff'ffff'ffffU);
}

}  // namespace

Handler::Handler(Services services, std::size_t unsent)
    : services_(std::move(services)), unsent_(unsent) {
  services_.read_budget = make_read_budget(unsent, unsent_, services_.clock);
}

Asked Handler::asked(const HttpHead& head) {
  const std::string_view given = head.field("X-Request-Id");
  Asked asked{head.method,
              is_request_id(given) ? std::string(given) : new_request_id(services_.random.next())};
  set_protocol(head, asked);
  const std::string_view parent = head.field("traceparent");
  if (parent.data() == nullptr) return asked;
  asked.trace = parse_traceparent(parent).value_or(TraceContext());
  if (asked.trace.sampled) asked.trace.state = state_of(head);
  return asked;
}

/// Begins the span of a request, if it has one, and puts all that follows under it.
OpenSpan Handler::follow(const HttpHead& head, const Route& route, Asked& asked) {
  Tracer& tracer = services_.tracer;
  if (!asked.trace.known()) asked.trace = tracer.sample();
  if (!asked.trace.sampled) return {};
  std::string name(head.method_name);
  OpenSpan span =
      tracer.begin(asked.trace, name.append(1, ' ').append(route.path), SpanKind::server);
  span.note("http.request.method", std::string(head.method_name));
  span.note("http.route", std::string(route.path));
  span.note("ouro.request_id", asked.request_id);
  if (span) asked.trace = span.context();
  return span;
}

/// Runs before the body is read. dispatch() checks again, by the grants of that later moment.
std::optional<HttpResponse> Handler::refuse_access(const HttpHead& head,
                                                   const Checked<Match>& match) {
  const Route* const route = match ? match->route : nullptr;
  const Instant now = services_.clock.now();
  const Checked<Caller> caller = gate_->authenticate(head, route, now);
  if (!caller && route != nullptr && gate_->awaits_token(head, now))
    return announces_body(head) ? std::optional(undecided()) : std::nullopt;
  if (caller && match) services_.meter.open(head, *match, caller->principal());
  if (caller && caller->signs()) return std::nullopt;  // see admit_signed()
  if (const auto problem = caller ? gate_->throttle(*caller) : caller.error()) {
    const Asked asked = this->asked(head);
    const Caller refused = caller ? *caller : Caller(gate_, route, nullptr);
    gate_->record_refusal({refused, head, asked.request_id}, *problem);
    HttpResponse refusal = problem_response(*problem, asked);
    refusal.close = gate_->has_revoked_certificate(head);  // a new connection may have a new one
    return refusal;
  }
  if (route == nullptr || !announces_body(head)) return std::nullopt;
  Checked<Named> named = Named();
  if (needs_name(route->permission)) named = read_target(*match, head.target);
  if (!named) return problem_response(named.error(), asked(head));
  if (route_allows(*caller, named->name)) return std::nullopt;
  const Asked asked = this->asked(head);
  return problem_response(deny_route({*caller, head, asked.request_id}, named->name), asked);
}

/// The signature covers the body. An access key id is no secret, so nothing counts against its
/// user's limits before this.
std::optional<Problem> Handler::admit_signed(const HttpRequest& request, const Caller& caller,
                                             const Asked& asked) {
  const HttpHead& head = request.head;
  if (auto forged = gate_->verify_signature(request, caller)) {
    if (RequestAccounts* const accounts = accounts_of(head)) *accounts = RequestAccounts();
    gate_->record_refusal({Caller(gate_, caller.route(), nullptr), head, asked.request_id},
                          *forged);
    return forged;
  }
  std::optional<Problem> limited = gate_->throttle(caller);
  if (limited) gate_->record_refusal({caller, head, asked.request_id}, *limited);
  return limited;
}

HttpHandler::Admission Handler::admit(const HttpHead& head) {
  Admission admission;
  const Checked<Match> match = find_route(head.method, head.target);
  const auto view = services_.metadata.view();
  std::optional<Problem> problem = problem_with_origin(head, *view, services_.names, cors_);
  // Before authentication, whose 401 for another cluster's token would end the client's call.
  if (!problem) problem = problem_with_cluster(head, *view);
  if (match) admission.route = match->route;
  if (!problem && gate_ != nullptr && gate_->enabled()) {
    if (std::optional<HttpResponse> refusal = refuse_access(head, match)) {
      admission.refusal = *std::move(refusal);
      if (admission.refusal.status == http_undecided) admission.route = &undecided_route;
      return admission;
    }
  } else if (!problem && match) {
    services_.meter.open(head, *match, nullptr);
  }
  if (!problem && !match) problem = match.error();
  if (!problem) problem = problem_with_body(head, *match->route);
  if (problem)
    admission.refusal = problem_response(*problem, asked(head));
  else
    admit_body(head, *match->route, admission);
  return admission;
}

Task<HttpResponse> Handler::answer(HttpRequest& request) { return answer_by_start(request); }

Continuation Handler::start(HttpRequest& request, HttpResponse& response) {
  return request.head.route == &undecided_route ? answer_when_confirmed(request, response)
                                                : dispatch(request, response, true);
}

Continuation Handler::answer_when_confirmed(HttpRequest& request, HttpResponse& response) {
  static_cast<void>(co_await gate_->confirm_grants(request.received));  // authenticate() finds out
  const HttpHead& head = request.head;
  if (head.route != &undecided_route) {
    Continuation rest = dispatch(request, response, false);
    if (rest.valid()) co_await std::move(rest);
    co_return;
  }
  const Route* const route = route_of(head.method, head.target);
  const Checked<Caller> caller = gate_->authenticate(head, route, request.received);
  response = undecided();
  if (caller) co_return;
  const Asked asked = this->asked(head);
  gate_->record_refusal({Caller(gate_, route, nullptr), head, asked.request_id}, caller.error());
  response = problem_response(caller.error(), asked);
}

Continuation Handler::dispatch(HttpRequest& request, HttpResponse& response, bool may_wait) {
  const HttpHead& head = request.head;
  Asked asked = this->asked(head);
  const Checked<Match> match = match_of(head);
  if (!match) return reject(match.error(), asked, response);
  const Route& route = *match->route;
  Checked<Caller> caller = gate_ != nullptr ? gate_->authenticate(head, &route, request.received)
                                            : Caller(nullptr, &route, nullptr);
  if (!caller) {
    if (may_wait && gate_->awaits_token(head, request.received))
      return answer_when_confirmed(request, response);
    gate_->record_refusal({Caller(gate_, &route, nullptr), head, asked.request_id}, caller.error());
    return reject(caller.error(), asked, response);
  }
  Checked<Named> named = read_target(*match, head.target);
  if (!named) return reject(named.error(), asked, response);
  if (caller->signs())
    if (const auto problem = admit_signed(request, *caller, asked))
      return reject(*problem, asked, response);
  if (!route_allows(*caller, named->name))
    return reject(deny_route({*caller, head, asked.request_id}, named->name), asked, response);
  if (const auto problem = problem_with_headers(head, *match->route))
    return reject(*problem, asked, response);
  const std::string_view ignored = ignored_header(head, route);
  if (!ignored.empty() && is_write(head, route))
    if (const auto problem = problem_with_unknown_header(head))
      return reject(*problem, asked, response);
  asked.ignored_header = ignored;
  if (route.method != HttpMethod::get && head.field("Idempotency-Key").data() != nullptr)
    asked.time = services_.clock.wall();
  OpenSpan span = follow(head, *match->route, asked);
  Call call{services_,  request, std::move(named->name), std::move(named->query), std::move(asked),
            unpacking_, unsent_, *std::move(caller)};
  audit_route_access(call);
  Continuation rest = start_metered(route, call, response);
  if (head.field(cluster_header) == any_cluster)
    rest = with_cluster_header(std::move(rest), response,
                               cluster_header_value(*services_.metadata.view()));
  if (span) rest = followed(std::move(rest), response, std::move(span));
  if (route.protocol == Protocol::dynamodb) return rest;  // its checksum is that of the plain body
  const Coding coding = preferred_coding(joined_field(head, "Accept-Encoding"));
  if (coding == Coding::identity || (!rest.valid() && !packing_pays(response))) return rest;
  return pack(std::move(rest), response, coding, unsent_);
}

void Handler::answered(const HttpHead& head, const HttpResponse& response, Duration taken) {
  const Route* const route = route_of(head);
  services_.counts.add(route, response.status);
  const RequestProfile* const profile = profile_of(head);
  // Watches and locks wait by design. They record no operation, and are no data traffic.
  const bool has_operations = profile != nullptr && profile->operations > 0;
  // The server does not read the clock again for a response that needed no waiting.
  if (has_operations) taken = std::max(taken, profile->elapsed());
  const RequestRecorder& recorder = services_.recorder;
  if (route != nullptr && (has_operations ? recorder.wants(taken, response.status)
                                          : route->traffic >= RouteTraffic::key &&
                                                recorder.logs(taken, response.status)))
    report_slow(services_, describe_request(head, *route, response), taken);
  services_.meter.close(head, response);
}

void Handler::set_slow(Duration slow) const { services_.recorder.set_log_threshold(slow); }

HttpResponse Handler::refuse(unsigned status, std::string_view code, std::string_view detail) {
  Problem problem(status, std::string(code), std::string(detail));
  problem.retryable = status == 408 || status == 429 || status == 503;
  problem.indeterminate = status == 500;  // the handler failed at an unknown point
  if (status == 429 || status == 503) problem.retry_after = 1;
  HttpResponse response = problem_response(problem, asked(HttpHead()));
  response.close = true;
  return response;
}

}  // namespace ouro::api
