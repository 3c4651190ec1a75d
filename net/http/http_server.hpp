// Where do HTTP requests come in? A listener and its connections on one event loop.
#pragma once

#include "base/result.hpp"
#include "net/http/body_budget.hpp"
#include "net/http/http_codec.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"
#include "runtime/semaphore.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace ouro::net {

class TlsEndpoint;

/// The limit that a new connection exceeds.
enum class ConnectionLimit : std::uint8_t {
  connections,  ///< HttpServerOptions::connections_max.
  open_files,   ///< Only descriptors reserved for storage and peers are left (os/file_limit.hpp).
};

/// The defaults are meant for production; tests shorten the times.
struct HttpServerOptions {
  std::string host = "127.0.0.1";  ///< An IP address or a name of this machine.
  std::uint16_t port = 0;          ///< 0: the system chooses, see HttpServer::port().
  bool share_port = false;         ///< Several loops listen on one port; the system deals out.
  HttpLimits limits;
  std::size_t connections_max = 4096;               ///< More are answered 503 and closed.
  std::size_t pipelining_max = 16;                  ///< Responses that may wait for one write.
  std::uint64_t body_bytes_max = 256ULL << 20;      ///< Request bodies of all connections together.
  Duration head_timeout = std::chrono::seconds(5);  ///< From a head's first byte to its last.
  Duration idle_timeout = std::chrono::seconds(60);
  Duration body_grace = std::chrono::seconds(5);    ///< A body may take this long, and beyond it
  std::uint64_t body_rate_min = 1024;               ///< as long as this many bytes/s arrive.
  Duration write_stall = std::chrono::seconds(30);  ///< The client takes no byte for so long,
  std::uint64_t write_rate_min = 32 << 10;    ///< or after that time takes fewer bytes/s than this.
  Duration linger = std::chrono::seconds(2);  ///< How long a closing side listens to the other.
  Duration sweep_interval = std::chrono::milliseconds(250);  ///< How often deadlines are checked.
  /// Hears of every answer that leaves, whoever made it, and how long it took since the request's
  /// head was read. The head is empty if it could not be read. Must not wait.
  std::function<void(const HttpHead&, const HttpResponse&, Duration)> answered{};
  /// Sees each request before the handler, and may respond in its place. Must not wait.
  std::function<std::optional<HttpResponse>(const HttpHead&)> request_filter{};
  /// May change any response, the server's own refusals included, after `answered` has seen it.
  /// Must not wait.
  std::function<void(const HttpHead&, HttpResponse&)> response_filter{};
  /// A budget for large bodies that several servers share. It replaces body_bytes_max.
  std::optional<BodyBudget> body_budget{};
  /// Selects requests that are served even on a connection over a limit, one per connection.
  std::function<bool(const HttpHead&)> is_monitoring{};
  /// Not 0 for a request that waits for events instead of working. While one is served, its
  /// connection holds one unit of `waiting_budget` and does not count toward connections_max. If so
  /// many units are in use, it is answered 503 and closed. Several servers may share the budget.
  std::function<std::size_t(const HttpHead&)> waiting_limit{};
  Semaphore waiting_budget{4096};
  /// Called for each connection that is rejected. Must not wait.
  std::function<void(ConnectionLimit)> rejected{};
  TlsEndpoint* tls = nullptr;  ///< Null: plain HTTP only. Outlives the server.
  Duration handshake_timeout = std::chrono::seconds(5);
  std::size_t handshakes_max = 256;  ///< Running at once; more wait for their turn.
};

/// Serves one handler. For use on the executor's loop only; creating it before the loop runs is
/// fine. Requests of one connection are answered one after the other, in order; responses that are
/// ready together leave in one write.
class HttpServer {
 public:
  /// Starts listening. `clock` and `handler` outlive the server and the last task of the handler.
  /// Errors: invalid_argument (unknown host), denied (port), exists (port in use), io.
  static Result<std::unique_ptr<HttpServer>> listen(asio::any_io_executor executor, Clock& clock,
                                                    HttpHandler& handler,
                                                    HttpServerOptions options);

  /// Closes all connections at once. Tasks of the handler that run still go on to their end, and
  /// their answers are dropped.
  ~HttpServer();

  /// The port that is listened on.
  std::uint16_t port() const;
  std::size_t connection_count() const;

  /// Every answer asks its client from now on to connect anew: elsewhere, if something deals
  /// clients out. All are served as before.
  void say_farewell();

  /// The first half of stop(), without the wait: lets several servers drain at the same time.
  void stop_accepting();
  /// Requests whose handler has not returned, including those of closed connections.
  std::size_t running_handlers() const;

  /// Stops accepting, closes idle connections, lets requests under way be answered, also those that
  /// have only just arrived, and closes what is left at `deadline`. The server may be destroyed
  /// when this has completed.
  Task<void> stop(Instant deadline);

 private:
  class Impl;
  explicit HttpServer(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace ouro::net
