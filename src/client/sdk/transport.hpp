// Sends a request to the cluster: routing, retries and failover.
#pragma once

#include "client/client.hpp"
#include "client/credentials.hpp"
#include "client/sdk/cluster_identity.hpp"
#include "client/sdk/discovery.hpp"
#include "client/sdk/limiter.hpp"
#include "client/sdk/node_pool.hpp"
#include "client/sdk/retry.hpp"
#include "client/sdk/session_source.hpp"
#include "client/sdk/token_source.hpp"
#include "client/sdk/warnings.hpp"
#include "net/http/http_client.hpp"

#include <ouro/sdk/client.hpp>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::sdk {

inline constexpr Milliseconds call_timeout_max = std::chrono::hours(24);

/// For Transport::send() and HedgedCall, a request must be safe to repeat or have `at_most_once`.
struct Request {
  std::string method = "GET";
  std::string target{};
  std::vector<std::pair<std::string, std::string>> headers{};
  std::string body{};

  bool writes = false;
  bool at_most_once = false;  ///< send() stops after an attempt that may have been applied.
  bool only_reads = false;    ///< For try_nodes(): it changes nothing, whatever its method.
  /// For try_nodes(): the caller repeats it after a timeout, so it need not wait for a hung node.
  bool caller_retries = false;
  std::string idempotency_key{};
  bool sent_before = false;  ///< An attempt outside this call may have been applied.
  bool idempotent = false;   ///< Without `idempotency_key`, send() gives it the key of a session.
  bool shares_key = false;   ///< Later requests use that key too, so its session is not reused.
  bool is_retry = false;     ///< It is sent with Ouro-Retry.
  /// An error code that is a regular response to this request, such as not_found.
  std::string_view accepted_code{};
  /// How long the node may hold the request besides its timeout, as for a long poll.
  Milliseconds hold{};
  /// It waits for an event, and counts against the node's limit of such requests.
  bool long_poll = false;
  bool reconnect = false;     ///< The first attempt uses a new connection.
  bool keep_alive = true;     ///< The connection is kept for later requests.
  bool sends_timeout = true;  ///< The route takes the attempt's timeout as a query parameter.
  /// Replaces the client's timeout. Such a request is urgent: it never waits for discovery, or
  /// behind requests that are not.
  std::optional<Milliseconds> timeout{};
  /// Once it returns true, the call ends within about a second, with any outcome. May be empty.
  std::function<bool()> cancelled{};
  std::string body_key{};  ///< The key by which a transaction is routed.
  /// It fails with cluster_changed once the ClusterIdentity has another generation.
  std::optional<std::uint64_t> generation{};
  /// For try_nodes(): as with send(), the transport moves on to a cluster that replaced its own.
  bool follows_rebuild = false;

  /// Makes this a write under `key`, or under a session's key if that is empty.
  void make_idempotent(const std::string& key) {
    writes = true;
    sent_before = !key.empty();
    idempotent = true;
    idempotency_key = key;
  }
};

struct Response : net::HttpClientResponse {
  client::Endpoint node{};
  TimePoint sent{};                  ///< When the successful attempt began.
  bool after_indeterminate = false;  ///< An earlier attempt may have been applied as well.
  std::string idempotency_key{};     ///< Of that attempt.
  std::uint64_t generation = 0;      ///< Of the ClusterIdentity under which it was sent.
};

/// Whether a write has an ETag, a context or a lease, which mean something else in another cluster.
inline bool is_cluster_bound(const WriteOptions& options) {
  return !options.if_match.empty() || !options.context.empty() || !options.lease.empty();
}

/// 128 random bits as text.
std::string new_idempotency_key();

/// Sleeps for a random time up to backoff_limit(failures), plus `least`. Returns false at once if
/// that would pass the deadline, and once `cancelled` returns true.
bool back_off(unsigned failures, TimePoint deadline, Milliseconds least = {},
              const std::function<bool()>& cancelled = {});

/// Replaces `kept` with the latest failure, unless a node that is down would hide another cause.
void keep_failure(std::optional<Result<client::Answer>>& kept, Result<client::Answer> latest);

/// Shared by a Client and all that it hands out. Copies share nodes and connections. Thread-safe.
class Transport {
 public:
  Transport(ClientOptions options, std::vector<client::Endpoint> seeds);
  /// A transport without discovery: the credentials go only to `nodes`, which keep their order.
  Transport(std::vector<client::Endpoint> nodes, const client::Credentials& credentials);

  /// A transport that shares everything else with this one.
  std::shared_ptr<Transport> with_timeout(Milliseconds timeout) const;
  /// The same, for requests that make sense only in the cluster of `generation`. They fail
  /// with cluster_changed once the client has left it.
  std::shared_ptr<Transport> pinned_to(std::uint64_t generation) const;
  /// Of the pinned cluster, or else of the current one.
  std::uint64_t generation() const { return pinned_.value_or(shared_->identity.generation()); }
  bool has_left_pinned_cluster() const {
    return pinned_ && *pinned_ != shared_->identity.generation();
  }

  /// The first response that is a success, has siblings, or has the accepted code. Once an attempt
  /// of a write was indeterminate, the failure is outcome_unknown whatever later attempts return.
  Outcome<Response> send(Request request);

  /// One attempt. It lasts up to two seconds longer than the request's timeout, so that the node's
  /// deadline passes first. The errors are those of net::HttpClient. Of several nodes, one that is
  /// not in the cluster of the first response counts as unreachable.
  Result<client::Answer> try_node(const client::Endpoint& node, const Request& request);
  Milliseconds timeout_with_grace(const Request& request) const;
  /// Fails over without a pause: at most one such attempt on each of nodes(), beginning at index
  /// `first`. Nodes that gave no response last time come last. If all fail, returns what
  /// keep_failure() kept.
  ///
  /// With several nodes, a write is not sent to one that hangs. A read, or a write with an
  /// idempotency key, leaves a node that begins to hang, and is repeated after an unknown outcome.
  /// Such a write then succeeds, or returns that outcome.
  Result<client::Answer> try_nodes(const Request& request, std::size_t first = 0);

  enum class Liveness : std::uint8_t { responds, fails, hangs };
  static constexpr Milliseconds probe_timeout = std::chrono::seconds(2);
  /// Requests /livez, without the token. A response with any status counts.
  Liveness probe(const client::Endpoint& node, Milliseconds timeout = probe_timeout,
                 const std::function<bool()>& cancelled = {});

  /// Moves later requests to the next node, and to new connections if this one may be cut off.
  void report_failure(const client::Endpoint& node, const Failure& failure, bool long_poll = false);

  /// Closes the idle connections, and counts in closes().
  void close();
  std::uint64_t closes() const { return shared_->closes; }

  void log(LogLevel level, std::string_view message) const;

  /// As given to the client. This transport's timeouts are below.
  const ClientOptions& options() const { return shared_->options; }
  Milliseconds timeout() const { return timeout_; }
  Milliseconds attempt_timeout() const { return std::min(timeout_, options().attempt_timeout); }
  SessionSource& sessions() { return shared_->sessions; }
  std::vector<client::Endpoint> nodes() const { return shared_->pool.nodes(); }

 private:
  struct Shared {
    Shared(ClientOptions given, std::vector<client::Endpoint> seeds, bool shuffles,
           std::function<std::string()> token_provider);

    const ClientOptions options;
    TokenSource tokens;
    NodePool pool;
    ClusterIdentity identity;
    Discovery discovery;
    SessionSource sessions;
    Limiter limiter;
    Limiter urgent_limiter;
    WarningFilter warnings;
    std::atomic<bool> tls_files_worked = false;
    std::atomic<std::uint64_t> closes = 0;
  };

  struct Attempt {
    Result<net::HttpClientResponse> response;
    std::optional<FailedAttempt> failed;  ///< Absent if the response is the result of the call.
  };

  /// Where and how one attempt is sent.
  struct Plan {
    client::Endpoint node{};
    Milliseconds timeout{};
    bool reconnect = false;
    bool rerouted = false;  ///< Without routing, it would have gone to another node.
    std::optional<ClusterIdentity::Snapshot> cluster{};  ///< Absent: any cluster will do.
  };

  /// What the attempts of one send() have left behind.
  struct Progress {
    bool indeterminate = false;
    bool reconnect = false;
    std::uint64_t generation = 0;            ///< Of the latest attempt, or of the call's start.
    std::multiset<std::string> failed_on{};  ///< A URL for each failure.
    std::set<std::string> excluded{};        ///< URLs.
  };

  /// Nothing if no node is left.
  std::optional<Plan> plan_attempt(const Request& request, const Discovery::Call& call,
                                   const Progress& progress);
  /// Pauses after a failed attempt. False if the call must end instead.
  bool pause_for_retry(const Request& request, const Attempt& last, const Progress& progress,
                       TimePoint deadline) const;
  Attempt attempt(const Plan& plan, const Request& request);
  Result<net::HttpClientResponse> exchange(net::HttpClient& connection, const Plan& plan,
                                           const Request& request);
  /// Takes the cluster of a response to topology_path. Discovery must not adopt another one, which
  /// may have responded before the client knew its own, so that becomes wrong_cluster.
  Result<net::HttpClientResponse> verify_ring(const Plan& plan, net::HttpClientResponse ring);
  /// After `node` has turned out to be in another cluster: leaves the client's own, if it is gone.
  void follow_seeds(const client::Endpoint& node, const Discovery::Call& call);
  /// Waits for the request's turn. Nothing if the deadline passes first.
  std::optional<Limiter::Permit> admit(const Request& request, TimePoint deadline);
  net::HttpClientRequest request_to(const client::Endpoint& node) const;
  /// Sends `http` with the current token, and once more if there is an alternative to a rejected
  /// one.
  Result<net::HttpClientResponse> send_with_token(net::HttpClient& connection,
                                                  net::HttpClientRequest http);
  /// Borrows this transport and `request`.
  Discovery::Call discovery_call(const Request& request, TimePoint deadline);

  std::shared_ptr<Shared> shared_;
  Milliseconds timeout_;
  std::optional<std::uint64_t> pinned_;  // a generation of the ClusterIdentity
};

}  // namespace ouro::sdk
