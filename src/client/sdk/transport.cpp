#include "client/sdk/transport.hpp"

#include "base/base64.hpp"
#include "base/text.hpp"
#include "client/answer.hpp"
#include "client/sdk/failover.hpp"
#include "client/sdk/json_codec.hpp"
#include "client/sdk/target.hpp"
#include "net/os/system_random.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <thread>

namespace ouro::sdk {
namespace {

// A key's siblings can have 48 MiB, and JSON escapes a byte with up to six.
constexpr std::uint64_t response_size_max = std::uint64_t{512} << 20;
// Socket buffers hide the progress of a larger body, so a slow upload looks like a node that hangs.
constexpr std::size_t small_body_max = 16 << 10;

Milliseconds retry_after(const net::HttpClientResponse& response) {
  return std::chrono::seconds(parse_integer<unsigned>(response.field("Retry-After")).value_or(0));
}

/// Without the query, which can hold keys.
std::string path_of(const Request& request) {
  return request.target.substr(0, request.target.find('?'));
}

/// Why the attempt failed, or nothing if its response is the result of the call.
std::optional<FailedAttempt> failure_of_attempt(const Result<net::HttpClientResponse>& response,
                                                const Request& request) {
  if (!response) return classify(response.error());
  if (response->status >= 200 && response->status <= 300) return std::nullopt;
  const ErrorDocument document = decode_error(response->status, response->body);
  if (!document.code.empty() && document.code == request.accepted_code) return std::nullopt;
  return classify(document);
}

bool has_authorization(const net::HttpClientRequest& http) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::any_of(http.fields, [&lower](const auto& field) {
    return std::ranges::equal(field.first, std::string_view("authorization"), {}, lower, lower);
  });
}

Failure queue_timeout(std::size_t max_connections) {
  return {Failure::Kind::not_applied, "queue_timeout",
          "all " + std::to_string(max_connections) +
              " connections stayed in use: raise max_connections or timeout, or make fewer calls "
              "at once"};
}

Failure cluster_changed() {
  return {Failure::Kind::not_applied, "cluster_changed",
          "the given nodes are now in another cluster, to which conditions, leases and retries do "
          "not carry over"};
}

/// What a node of another cluster responds, for a request that could not name the client's own.
net::HttpClientResponse wrong_cluster_response() {
  return {421,
          {},
          R"({"code":"wrong_cluster","detail":"the node is in another cluster",)"
          R"("status":421,"retryable":false,"indeterminate":false})"};
}

auto headers_of(const Request& request) {
  auto fields = request.headers;
  if (!request.idempotency_key.empty())
    fields.emplace_back("Idempotency-Key", request.idempotency_key);
  if (request.is_retry) fields.emplace_back("Ouro-Retry", "1");
  return fields;
}

/// Keeps the idempotency key and Ouro-Retry of a request up to date through its attempts.
class RequestKey {
 public:
  RequestKey(Request& request, SessionSource& sessions) : request_(request), sessions_(sessions) {
    if (request.idempotent && request.sent_before) write_.emplace(request.idempotency_key);
  }

  /// Before each attempt. A birth is taken only now, after the wait for a connection.
  void prepare() {
    if (request_.idempotent && !write_) write_.emplace(sessions_.acquire());
    if (!write_) return;
    request_.idempotency_key = write_->key();
    request_.is_retry = write_->is_retry();
  }
  /// As fail_or_renew(). The operations of a batch have keys of their own.
  bool fail(const FailedAttempt& failed) {
    request_.is_retry = request_.writes;
    return write_ && fail_or_renew(*write_, failed);
  }
  void finish() {
    const std::optional<Session> session = write_ ? write_->reusable() : std::nullopt;
    if (session && !request_.shares_key) sessions_.release(*session);
  }

 private:
  Request& request_;
  SessionSource& sessions_;
  std::optional<WriteAttempts> write_;
};

ClientOptions options_without_discovery(const client::Credentials& credentials) {
  return {.token = credentials.token,
          .ca_file = credentials.ca_file,
          .cert_file = credentials.cert_file,
          .key_file = credentials.key_file,
          .discover = false};
}

}  // namespace

std::string new_idempotency_key() {
  net::SystemRandom random;  // not kept: after fork(), both processes would draw the same keys
  const std::array<std::uint64_t, 2> bits{random.next(), random.next()};
  return encode_base64({reinterpret_cast<const char*>(bits.data()), sizeof bits}, Base64::url);
}

bool back_off(unsigned failures, TimePoint deadline, Milliseconds least,
              const std::function<bool()>& cancelled) {
  constexpr Milliseconds cancellation_interval{100};
  const auto limit = static_cast<std::uint64_t>(backoff_limit(failures).count());
  Milliseconds pause = least + Milliseconds(net::SystemRandom().below(limit));
  if (std::chrono::steady_clock::now() + pause >= deadline) return false;
  for (; pause > Milliseconds(); pause -= cancellation_interval) {
    std::this_thread::sleep_for(std::min(pause, cancellation_interval));
    if (cancelled && cancelled()) return false;
  }
  return true;
}

Transport::Shared::Shared(ClientOptions given, std::vector<client::Endpoint> seeds, bool shuffles,
                          std::function<std::string()> token_provider)
    : options(std::move(given)),
      tokens(options.token, options.token_file, options.log, std::move(token_provider)),
      pool(shuffles ? shuffled(seeds) : seeds, options.max_connections),
      discovery(options, std::move(seeds), pool),
      limiter(options.max_connections),
      urgent_limiter(options.max_connections) {}

Transport::Transport(ClientOptions options, std::vector<client::Endpoint> seeds)
    : shared_(std::make_shared<Shared>(std::move(options), std::move(seeds), true, nullptr)),
      timeout_(shared_->options.timeout) {}

Transport::Transport(std::vector<client::Endpoint> nodes, const client::Credentials& credentials)
    : shared_(std::make_shared<Shared>(options_without_discovery(credentials), std::move(nodes),
                                       false, credentials.current_token)),
      timeout_(shared_->options.timeout) {}

std::shared_ptr<Transport> Transport::with_timeout(Milliseconds timeout) const {
  auto copy = std::make_shared<Transport>(*this);
  copy->timeout_ = std::clamp(timeout, Milliseconds(1), call_timeout_max);
  return copy;
}

std::shared_ptr<Transport> Transport::pinned_to(std::uint64_t generation) const {
  auto copy = std::make_shared<Transport>(*this);
  copy->pinned_ = generation;
  return copy;
}

void Transport::close() {
  ++shared_->closes;
  shared_->pool.close_connections();
}

void Transport::log(LogLevel level, std::string_view message) const {
  if (options().log) options().log(level, message);
}

Outcome<Response> Transport::send(Request request) {
  const TimePoint deadline =
      std::chrono::steady_clock::now() + request.timeout.value_or(timeout_) + request.hold;
  if (pinned_) request.generation = pinned_;
  Progress progress{request.sent_before, request.reconnect,
                    request.generation.value_or(shared_->identity.generation())};
  bool& indeterminate = progress.indeterminate;
  std::optional<Failure> last, refusal;  // a refusal says more than that another node is down
  RequestKey key(request, shared_->sessions);
  const Discovery::Call call = discovery_call(request, deadline);
  shared_->discovery.bootstrap(call);
  while (std::optional<Limiter::Permit> permit = admit(request, deadline)) {
    // Picked only now: while the request waited, another one may have found that a node hangs.
    std::optional<Plan> plan = plan_attempt(request, call, progress);
    if (!plan) break;
    const client::Endpoint& node = plan->node;
    const std::uint64_t generation = plan->cluster.emplace(shared_->identity.current()).generation;
    if (std::exchange(progress.generation, generation) != generation &&
        (indeterminate || request.generation)) {
      last = cluster_changed();
      break;
    }
    key.prepare();
    const TimePoint sent = std::chrono::steady_clock::now();
    Attempt latest = attempt(*plan, request);
    auto& [response, failed] = latest;
    if (!failed || failed->retry == FailedAttempt::Retry::never) {
      shared_->pool.report_success();
      if (response) shared_->discovery.report_response(call, node, *response);
    }
    if (!failed) {
      key.finish();
      return Response{*std::move(response),    node,      sent, indeterminate,
                      request.idempotency_key, generation};
    }
    const bool renewed = key.fail(*failed);
    indeterminate = indeterminate || (request.writes && failed->failure.outcome_unknown());
    last = failed->failure;
    if (last->status == 503) refusal = last;
    if (renewed && std::chrono::steady_clock::now() < deadline) continue;
    if (failed->retry == FailedAttempt::Retry::never) break;
    if (request.cancelled && request.cancelled()) break;
    log(LogLevel::warning,
        request.method + " " + path_of(request) + " failed on " + node.url() + ": " + last->code);
    report_failure(node, *last, request.long_poll);
    if (last->code == "wrong_cluster") follow_seeds(node, call);
    if (indeterminate && request.at_most_once) break;
    permit.reset();
    progress.failed_on.insert(node.id());
    if (failed->retry == FailedAttempt::Retry::elsewhere) progress.excluded.insert(node.id());
    if (plan->rerouted && !response) continue;  // the node in use has not failed
    progress.reconnect = needs_reconnect(*last, request.long_poll);
    if (!pause_for_retry(request, latest, progress, deadline)) break;
    if (shared_->identity.generation() != generation) shared_->discovery.bootstrap(call);
  }
  key.finish();
  if (refusal && last->code == "unreachable") last = std::move(refusal);
  Failure failure = last ? *std::move(last) : queue_timeout(options().max_connections);
  failure.kind = indeterminate ? Failure::Kind::outcome_unknown : Failure::Kind::not_applied;
  if (indeterminate) failure.idempotency_key = request.idempotency_key;
  return failure;
}

std::optional<Transport::Plan> Transport::plan_attempt(const Request& request,
                                                       const Discovery::Call& call,
                                                       const Progress& progress) {
  std::optional<client::Endpoint> routed;
  // A request that cannot be repeated could not recover from a member that hangs.
  if (progress.failed_on.empty() && !request.at_most_once) routed = shared_->discovery.route(call);
  std::optional<client::Endpoint> in_use =
      shared_->pool.pick(progress.excluded, progress.failed_on);
  if (!in_use) return std::nullopt;
  const Milliseconds call_timeout = request.timeout.value_or(timeout_);
  // The last attempt is not cut short: that would turn a clean refusal into an unknown outcome.
  const Milliseconds full = std::min(call_timeout, options().attempt_timeout);
  if (!routed || routed->id() == in_use->id())
    return Plan{*std::move(in_use), full, progress.reconnect};
  const Milliseconds limit = routed_attempt_limit(
      call_timeout, call.route.kind == Route::Kind::read, shared_->discovery.round_trip());
  if (limit < full && request.body.size() > small_body_max)
    return Plan{*std::move(in_use), full, progress.reconnect};
  return Plan{*std::move(routed), std::min(full, limit), progress.reconnect, true};
}

bool Transport::pause_for_retry(const Request& request, const Attempt& last,
                                const Progress& progress, TimePoint deadline) const {
  const auto failures = static_cast<unsigned>(progress.failed_on.size());
  // Retry-After speaks for one node, so the others get their turn first. A rate limit is not
  // evaded that way.
  const bool waits = last.response && (last.response->status == 429 || failures >= nodes().size());
  return back_off(failures, deadline, waits ? retry_after(*last.response) : Milliseconds(),
                  request.cancelled);
}

void Transport::follow_seeds(const client::Endpoint& node, const Discovery::Call& call) {
  const ClusterIdentity::Snapshot former = shared_->identity.current();
  if (!shared_->pool.is_seed(node) || !shared_->discovery.seeds_have_changed_cluster(call) ||
      !shared_->identity.leave(former.generation))
    return;
  shared_->discovery.reset();
  shared_->sessions.reset();
  log(LogLevel::warning, "the given nodes are no longer in cluster " + former.id +
                             "; continuing with their new cluster");
}

std::optional<Limiter::Permit> Transport::admit(const Request& request, TimePoint deadline) {
  // A long poll would keep its permit for as long as nothing happens.
  if (request.long_poll) return Limiter::Permit();
  Limiter& limiter = request.timeout ? shared_->urgent_limiter : shared_->limiter;
  return limiter.acquire(deadline);
}

net::HttpClientRequest Transport::request_to(const client::Endpoint& node) const {
  net::HttpClientRequest http;
  http.host = node.host;
  http.port = node.port;
  http.address = node.address;
  if (node.tls)
    http.tls = net::HttpClientTls{options().ca_file, options().cert_file, options().key_file};
  return http;
}

Milliseconds Transport::timeout_with_grace(const Request& request) const {
  constexpr Milliseconds response_grace = std::chrono::seconds(2);
  return request.timeout.value_or(timeout_) + response_grace;
}

Result<client::Answer> Transport::try_nodes(const Request& request, std::size_t first) {
  // A node needs up to five seconds to load a new signing key, and applies nothing until then.
  const TimePoint deadline =
      std::chrono::steady_clock::now() +
      std::min<Milliseconds>(timeout_with_grace(request), std::chrono::seconds(7));
  for (unsigned failures = 1;; ++failures) {
    Result<client::Answer> answer = Failover(*this, shared_->pool).run(request, first);
    if (!answer || answer->code != "auth_unavailable" || request.caller_retries ||
        !back_off(failures, deadline, {}, request.cancelled))
      return answer;
  }
}

Result<client::Answer> Transport::try_node(const client::Endpoint& node, const Request& request) {
  Plan plan{node, timeout_with_grace(request), request.reconnect};
  if (nodes().size() > 1) plan.cluster = shared_->identity.current();
  Result<net::HttpClientResponse> response = attempt(plan, request).response;
  if (!response) return response.error();
  client::Answer answer = client::read_answer(*std::move(response));
  if (answer.code != "wrong_cluster" || !plan.cluster || plan.cluster->id.empty()) return answer;
  if (request.follows_rebuild)
    follow_seeds(node, discovery_call(request, std::chrono::steady_clock::now() + plan.timeout));
  return Error{ErrorCode::unreachable, node.url() + " is not in the cluster that responded first"};
}

Transport::Liveness Transport::probe(const client::Endpoint& node, Milliseconds timeout,
                                     const std::function<bool()>& cancelled) {
  net::HttpClientRequest http = request_to(node);
  http.target = "/livez";
  http.timeout = timeout;
  http.cancelled = cancelled;
  const TimePoint start = std::chrono::steady_clock::now();
  NodePool::Connection connection = shared_->pool.take_connection(node, false);
  if (connection.http->send(http)) {
    shared_->pool.return_connection(node, std::move(connection));
    return Liveness::responds;
  }
  // By the time, because a connection attempt that times out has the error of a refused one.
  const bool timed_out = std::chrono::steady_clock::now() - start >= timeout * 9 / 10;
  return timed_out ? Liveness::hangs : Liveness::fails;
}

void Transport::report_failure(const client::Endpoint& node, const Failure& failure,
                               bool long_poll) {
  shared_->pool.report_failure(node);
  if (suspends_node(failure, long_poll)) shared_->discovery.report_failure(node);
  if (suggests_cut_off(failure))
    shared_->pool.drop_connections(node, std::chrono::steady_clock::now());
}

Transport::Attempt Transport::attempt(const Plan& plan, const Request& request) {
  NodePool::Connection connection = shared_->pool.take_connection(plan.node, plan.reconnect);
  const TimePoint start = std::chrono::steady_clock::now();
  Result<net::HttpClientResponse> response = exchange(*connection.http, plan, request);
  std::optional<FailedAttempt> failed = failure_of_attempt(response, request);
  if (options().log) {
    const auto time = std::chrono::round<Milliseconds>(std::chrono::steady_clock::now() - start);
    log(LogLevel::debug, request.method + " " + plan.node.url() + path_of(request) + ": " +
                             (response ? std::to_string(response->status) : failed->failure.code) +
                             " in " + std::to_string(time.count()) + " ms");
  }
  if (response) report_warnings(*response, shared_->warnings, options().log);
  if (response && request.keep_alive &&
      !(failed && needs_reconnect(failed->failure, request.long_poll)))
    shared_->pool.return_connection(plan.node, std::move(connection));
  return {std::move(response), std::move(failed)};
}

Result<net::HttpClientResponse> Transport::exchange(net::HttpClient& connection, const Plan& plan,
                                                    const Request& request) {
  const client::Endpoint& node = plan.node;
  const bool learns_cluster = plan.cluster && plan.cluster->id.empty();
  // Only a seed decides the cluster. Any other node is a member of the one that was just left.
  if (learns_cluster && !shared_->pool.is_seed(node)) return wrong_cluster_response();
  const Milliseconds timeout = plan.timeout;
  net::HttpClientRequest http = request_to(node);
  http.method = request.method;
  http.target = request.target;
  // The node's deadline passes first, so that its response says what is known.
  if (request.sends_timeout)
    add_parameter(http.target, "timeout", std::to_string(timeout.count() - timeout.count() / 5));
  http.fields = headers_of(request);
  if (plan.cluster)
    http.fields.emplace_back("Ouro-Cluster", learns_cluster ? "*" : plan.cluster->id);
  http.body = request.body;
  http.timeout = timeout + request.hold;
  // The short limit is for a member that hangs. A download that progresses gets the usual time.
  if (plan.rerouted && request.method == "GET") {
    http.stall_timeout = http.timeout;
    http.timeout =
        std::min(request.timeout.value_or(timeout_), options().attempt_timeout) + request.hold;
  }
  http.response_body_max = response_size_max;
  http.cancelled = request.cancelled;
  const TimePoint start = std::chrono::steady_clock::now();
  Result<net::HttpClientResponse> response = send_with_token(connection, std::move(http));
  if (response && learns_cluster)
    shared_->identity.observe(response->field("Ouro-Cluster"), plan.cluster->generation, true);
  if (response) shared_->sessions.observe(response->field("Ouro-Time"), start);
  if (response && node.tls) shared_->tls_files_worked = true;
  // Files that worked before are being renewed: one is missing, or the key is still the old one.
  if (!response && shared_->tls_files_worked && net::is_tls_file_error(response.error()))
    response = Error{ErrorCode::unreachable, response.error().message};
  return response;
}

Result<net::HttpClientResponse> Transport::verify_ring(const Plan& plan,
                                                       net::HttpClientResponse ring) {
  if (ring.status > 300) return ring;
  const Outcome<Topology> topology = decode_topology(ring.body);
  if (!topology) return Error{ErrorCode::corruption, topology.error().message};
  const bool is_own = shared_->identity.observe(topology->cluster, plan.cluster.value().generation,
                                                shared_->pool.is_seed(plan.node));
  if (!is_own) return wrong_cluster_response();
  return ring;
}

Result<net::HttpClientResponse> Transport::send_with_token(net::HttpClient& connection,
                                                           net::HttpClientRequest http) {
  std::string token = shared_->tokens.current();
  if (token.empty() || has_authorization(http)) return connection.send(http);
  http.fields.emplace_back("Authorization", "Bearer " + token);
  Result<net::HttpClientResponse> response = connection.send(http);
  if (response && response->status == 401) {
    std::optional<std::string> other = shared_->tokens.alternative_to(token);
    if (!other) return response;
    log(LogLevel::warning,
        http.host + " rejected the token; trying another one from the token file");
    token = *std::move(other);
    http.fields.back().second = "Bearer " + token;
    response = connection.send(http);
  }
  if (response && (response->status <= 300 || response->status == 404))
    shared_->tokens.note_accepted(token);
  return response;
}

Discovery::Call Transport::discovery_call(const Request& request, TimePoint deadline) {
  const auto get = [this, &request](const client::Endpoint& node, std::string target,
                                    Milliseconds limit) {
    const Request lookup{
        .target = std::move(target), .sends_timeout = false, .cancelled = request.cancelled};
    const Plan plan{
        .node = node,
        .timeout = std::min({limit, attempt_timeout(), request.timeout.value_or(limit)}),
        .cluster = shared_->identity.current()};
    Result<net::HttpClientResponse> response = attempt(plan, lookup).response;
    if (!response || lookup.target != topology_path) return response;
    return verify_ring(plan, *std::move(response));
  };
  const auto follow = [this, &request](const client::Endpoint& node) {
    follow_seeds(node, discovery_call(request, {}));
  };
  return {get, follow, route_of(request.method, request.target, request.body_key), deadline,
          request.timeout.has_value()};
}

}  // namespace ouro::sdk
