#include "api/http/access_gate.hpp"

#include "api/http/access_watch.hpp"
#include "api/http/aws_signature.hpp"
#include "api/http/negotiation.hpp"
#include "api/http/route.hpp"
#include "api/http/text.hpp"
#include "runtime/coroutine.hpp"
#include "security/token.hpp"

#include <chrono>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;
using security::AuthMode;

constexpr Duration sweep_interval = 200ms;
constexpr Duration grants_timeout = 2s;
constexpr Duration grants_poll = 2ms;

struct AuthorizationField {
  unsigned count = 0;
  std::string_view token;  ///< Of the last one: a bearer token or an AWS access key id.
  bool bearer = false;
};

AuthorizationField authorization_of(const HttpHead& head) {
  constexpr std::string_view name = "Authorization";
  constexpr std::string_view scheme = "Bearer ";
  AuthorizationField found;
  for (const auto& [field, value] : head.fields) {
    if (field.size() != name.size() || !same_ignoring_case(field, name)) continue;
    ++found.count;
    found.bearer = same_ignoring_case(value.substr(0, scheme.size()), scheme);
    found.token =
        found.bearer ? trimmed(value.substr(scheme.size())) : parse_aws_authorization(value).key_id;
  }
  return found;
}

bool is_open_to(const HttpHead& head, const Route* route) {
  if (route == nullptr) return false;
  if (route->permission.scope == Permission::Scope::browser_entry)
    return asks_for_media(joined_field(head, "Accept"), "text/html", "application/json");
  return route->permission.scope == Permission::Scope::anyone;
}

bool has_client_certificate(const HttpHead& head) {
  return head.peer != nullptr &&
         (!head.peer->certificate_name.empty() || !head.peer->certificate_sans.empty());
}

Problem unauthenticated(std::string detail) { return {401, "unauthenticated", std::move(detail)}; }

Problem credentials_missing() {
  return unauthenticated(
      "authentication is required: send Authorization: Bearer TOKEN, or a client certificate");
}

Problem rate_limited(const std::string& user, const std::string& limit, Duration wait) {
  Problem problem(
      429, "rate_limited",
      "user " + user + " is limited to " + limit + " per second on each node; nothing was done");
  problem.retryable = true;
  problem.retry_after =
      static_cast<unsigned>(std::chrono::ceil<std::chrono::seconds>(wait).count());
  return problem;
}

Problem auth_unavailable(std::string detail) {
  Problem problem(503, "auth_unavailable", std::move(detail));
  problem.retryable = true;
  problem.retry_after = 1;
  return problem;
}

/// The routes that find out why a node is cut off, or get it a leader again. They show no values.
bool serves_recovery(const Route& route) {
  using Scope = Permission::Scope;
  const Permission& needs = route.permission;
  if (needs.scope == Scope::cluster && needs.verbs == Verbs(Verb::cluster))
    return route.path.starts_with("/v1/cluster/") || route.path == "/v1/config/reload" ||
           needs.only_reads;
  if (route.method != HttpMethod::get) return false;
  if (needs.scope == Scope::cluster)
    return Verbs{Verb::monitor, Verb::metrics}.has_all(needs.verbs);
  return needs.scope == Scope::signed_in || needs.scope == Scope::any_grant ||
         needs.scope == Scope::bucket_member;
}

}  // namespace

std::optional<Problem> AccessGate::problem_with_grants(const Route* route) const {
  const security::Freshness freshness = control_.freshness(clock_.now());
  if (freshness == security::Freshness::loading)
    return auth_unavailable(
        "this node has not loaded the current users and roles since it started: retry, or use "
        "another node");
  if (freshness == security::Freshness::current || (route != nullptr && serves_recovery(*route)))
    return std::nullopt;
  return auth_unavailable(
      "this node has not reached the metadata leader within auth_max_staleness_seconds, so its "
      "users and roles may be out of date: use another node");
}

Checked<Caller> AccessGate::authenticate(const HttpHead& head, const Route* route,
                                         Instant received) {
  const AuthMode mode = control_.mode();
  if (mode == AuthMode::off || is_open_to(head, route)) return Caller(this, route, nullptr);
  const bool permissive = mode == AuthMode::permissive;
  AuthorizationField field = authorization_of(head);
  if (!field.bearer && (route == nullptr || route->protocol != Protocol::dynamodb))
    field.token = {};
  const std::string_view source = head.peer != nullptr ? head.peer->address : std::string_view();
  // Clients that worked without authentication may send credentials that are meant for a proxy.
  const auto is_ignored = [permissive](const security::Authentication& outcome) {
    return permissive && outcome.principal == nullptr &&
           outcome.rejection.kind == security::Rejection::Kind::unrecognized;
  };
  security::Authentication outcome{nullptr, {security::Rejection::Kind::unrecognized}};
  if (!field.token.empty())
    outcome = field.bearer ? authenticator_.by_bearer(field.token, source, clock_)
                           : authenticator_.by_access_key(field.token, clock_);
  // An AWS SDK signs every request, also if a certificate identifies the client.
  const bool is_placeholder = !field.bearer && !field.token.empty() &&
                              !field.token.starts_with(security::token_prefix) &&
                              has_client_certificate(head);
  const bool has_token = field.count > 0 && !is_ignored(outcome) && !is_placeholder;
  const bool uses_certificate = !has_token && has_client_certificate(head);
  if (uses_certificate) outcome = authenticator_.by_certificate(*head.peer);
  if (is_ignored(outcome)) return Caller(this, route, authenticator_.anonymous());
  if (!has_token && !uses_certificate) return credentials_missing();
  if (auto problem = problem_with_grants(route)) return *std::move(problem);
  if (has_token && field.count > 1)
    return unauthenticated("the Authorization header is given twice");
  if (outcome.principal != nullptr) return Caller(this, route, std::move(outcome.principal));
  if (has_token && field.token.empty()) return credentials_missing();
  std::string reason(outcome.rejection.reason);
  if (outcome.rejection.kind == security::Rejection::Kind::undecided)
    return auth_unavailable(std::move(reason));
  if (!awaits_token(head, received)) return unauthenticated(std::move(reason));
  return auth_unavailable(
      "the token is newer than this node's metadata, or belongs to another cluster: retry, or use "
      "another node");
}

std::optional<Problem> AccessGate::verify_signature(const HttpRequest& request,
                                                    const Caller& caller) {
  const AwsAuthorization authorization =
      parse_aws_authorization(request.head.field("Authorization"));
  if (auto problem = problem_with_signed_head(request.head, authorization, clock_.wall()))
    return problem;
  return problem_with_signature(
      request, authorization, authenticator_.signing_key(*caller.principal(), authorization.scope));
}

bool AccessGate::has_revoked_certificate(const HttpHead& head) const {
  return head.peer != nullptr &&
         control_.state()->access.revocations.contains(head.peer->certificate_key);
}

bool AccessGate::awaits_token(const HttpHead& head, Instant received) const {
  return control_.confirmed_at() < received &&
         authenticator_.is_ahead(authorization_of(head).token);
}

Task<bool> AccessGate::confirm_grants(Instant since) {
  const Instant deadline = clock_.now() + grants_timeout;
  while (control_.confirmed_at() < since) {
    if (clock_.now() >= deadline) co_return false;
    control_.request_confirmation();
    co_await sleep_until(clock_, clock_.now() + grants_poll);
  }
  co_return true;
}

std::optional<Problem> AccessGate::throttle(const Caller& caller) {
  const security::Principal* const principal = caller.principal();
  if (principal == nullptr) return std::nullopt;
  if (principal->user.empty()) control_.counters.anonymous.add();
  if (caller.route() != nullptr && !caller.route()->permission.metered) return std::nullopt;
  if (const auto& bytes = principal->byte_limiter)
    if (const Duration wait = bytes->debt(clock_.now()); wait != Duration())
      return rate_limited(principal->user, std::to_string(bytes->per_second()) + " bytes", wait);
  if (const auto& requests = principal->limiter)
    if (const Duration wait = requests->admit(clock_.now()); wait != Duration())
      return rate_limited(principal->user, std::to_string(requests->per_second()) + " requests",
                          wait);
  return std::nullopt;
}

std::optional<Problem> AccessGate::recheck(const Caller& caller) {
  const AuthMode mode = control_.mode();
  if (mode == AuthMode::off) return std::nullopt;
  if (caller.user().empty()) {
    if (mode == AuthMode::permissive) return std::nullopt;
    return credentials_missing();
  }
  const security::Standing standing = authenticator_.standing(*caller.principal(), clock_);
  if (standing == security::Standing::credentials_invalid)
    return unauthenticated("the credentials expired or were revoked during the request");
  if (standing == security::Standing::grants_reduced)
    return Problem(403, "forbidden",
                   "user " + caller.principal()->user +
                       " lost a grant during the request: retry to have it authorized again");
  return problem_with_grants(caller.route());
}

void AccessGate::record_refusal(const AuditedRequest& request, const Problem& problem,
                                AuditRecord record) {
  security::AccessCounters& counters = control_.counters;
  if (problem.status == 503) return counters.unavailable.add();
  if (problem.status == 401) counters.unauthenticated.add();
  if (problem.status == 403) counters.forbidden.add();
  if (problem.status == 429) counters.rate_limited.add();
  record.event = AuditRecord::Event::denial;
  record.outcome = problem.code;
  record.status = problem.status;
  // The id is public, and shows which revoked or expired token is still in use.
  std::string detail;
  std::shared_ptr<const security::VerifiedJwt> jwt;
  if (problem.status == 401) {
    const std::string_view bearer = authorization_of(request.head).token;
    if (const auto token = security::parse_token(bearer))
      detail = "presented token " + std::string(token->id);
    else if (!bearer.empty())
      jwt = authenticator_.known_jwt(bearer);
  }
  record.rejected_jwt = jwt.get();
  if (!detail.empty()) record.detail = detail;
  write_audit(control_, clock_.wall(), &request, record);
}

std::string AccessGate::readiness_problem() const {
  if (!enabled()) return {};
  const security::Freshness freshness = control_.freshness(clock_.now());
  // This stops a rolling restart before no node is left that accepts the issuer's JWTs.
  if (freshness == security::Freshness::current)
    return control_.identity.current()->awaits_keys
               ? "the node has not loaded the keys of a JWT issuer since it started"
               : "";
  return freshness == security::Freshness::loading
             ? "the node has not loaded the current users and roles"
             : "the node's users and roles are older than auth_max_staleness_seconds";
}

void AccessGate::sweep() {
  if (!enabled() || watches_->open.empty() || clock_.now() < next_sweep_) return;
  next_sweep_ = clock_.now() + sweep_interval;
  // A callback may end any watch, so no iterator is kept.
  for (auto at = watches_->open.begin(); at != watches_->open.end();) {
    const std::uint64_t id = at->first;
    at->second->sweep();
    at = watches_->open.upper_bound(id);
  }
}

}  // namespace ouro::api
