// How does one HTTP connection go from bytes to answers and back, in as few steps as possible?
//
// Callbacks rather than a coroutine per step: the common request costs one read, one write and no
// timer. A coroutine runs only if the handler has to wait, and one per connection serves all its
// requests: it parks between them, which is cheaper than spawning one for each.
#pragma once

#include "net/http/http_body.hpp"
#include "net/http/http_response.hpp"
#include "net/http/http_server.hpp"
#include "net/tls/stream.hpp"
#include "runtime/coroutine.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

namespace ouro::net {

class HttpConnection;

/// Whoever connected just before the server stopped has this time for a request.
inline constexpr Duration last_call = std::chrono::milliseconds(250);

/// What the connections of one server share.
struct HttpConnections {
  HttpConnections(HttpServerOptions server_options, asio::any_io_executor loop, Clock& loop_clock,
                  HttpHandler& request_handler)
      : options(std::move(server_options)),
        executor(std::move(loop)),
        clock(loop_clock),
        handler(request_handler),
        body_budget(options.body_budget.value_or(BodyBudget(options.body_bytes_max))),
        closed(loop_clock.make_timer()) {}

  void note_rejected(ConnectionLimit limit) const {
    if (options.rejected) options.rejected(limit);
  }

  /// The open connections that count toward HttpServerOptions::connections_max.
  std::size_t working() const { return open.size() - waiting; }

  HttpServerOptions options;
  asio::any_io_executor executor;
  Clock& clock;
  HttpHandler& handler;
  std::string date;        ///< The value of the Date field, renewed by the server.
  bool parting = false;    ///< Clients are asked to go elsewhere.
  bool finishing = false;  ///< Nothing is begun any more but what has arrived.
  BodyBudget body_budget;
  std::size_t running_handlers = 0;
  std::vector<HttpConnection*> open;
  std::size_t waiting = 0;        ///< Of those, how many hold a unit of the waiting budget.
  std::unique_ptr<Timer> closed;  ///< Woken whenever a connection has closed.
};

/// Kept alive by its pending operation and by the task that answers. On the server's loop only.
class HttpConnection : public std::enable_shared_from_this<HttpConnection> {
 public:
  HttpConnection(std::shared_ptr<HttpConnections> shared, Stream stream);
  ~HttpConnection();

  /// Begins to read requests.
  void start();
  /// Serves one monitoring request if it arrives promptly, and responds 503 otherwise; then closes.
  void start_over_limit(ConnectionLimit limit);
  /// Responds 400 to plain HTTP on a port that requires TLS; then closes.
  void start_without_tls();
  /// Closes if the client's certificate has expired or `current` no longer accepts it.
  void check_certificate(const std::shared_ptr<const TlsContext>& current, WallTime now);
  /// Closes if a deadline has passed or bytes come too slowly.
  void sweep(Instant now);
  /// Closes if no request is under way or has arrived; otherwise its response will be the last.
  void finish();
  void close();

 private:
  enum class Phase : std::uint8_t {
    head,
    queued,         ///< Waits for memory before the body.
    queued_midway,  ///< The same within a chunked body that has turned out to be large.
    body,
    answering,
    streaming,
    lingering,
    closed
  };
  /// Bytes that go one way since some moment.
  struct Flow {
    Instant since{};
    std::uint64_t bytes = 0;

    /// After `grace`, are they fewer than `rate_min` a second?
    bool is_slow(Instant now, Duration grace, std::uint64_t rate_min) const {
      const double seconds = std::chrono::duration<double>(now - since - grace).count();
      return static_cast<double>(bytes) < seconds * static_cast<double>(rate_min);
    }
  };
  using Parked = asio::async_result<asio::use_awaitable_t<>, void()>::handler_type;

  void run();
  bool step();
  bool step_head();
  bool on_head(std::string_view bytes);
  bool admit();
  bool skip_empty_lines();
  bool begin_body(const HttpHandler::Admission& admission);
  bool start_body();
  bool reserve_body(std::uint64_t bytes, Phase waiting);
  bool step_queued();
  bool step_body();
  bool refuse_body();
  bool body_is_too_slow(Instant now) const;
  bool is_queued() const { return phase_ == Phase::queued || phase_ == Phase::queued_midway; }
  bool refuse_over_limit();
  bool begin_waiting();
  void end_waiting();
  bool refuse_waiting();
  void check_hangup();
  bool has_hung_up();
  void start_answer();
  bool step_answer();
  bool step_stream();
  static Task<void> answer_requests(std::shared_ptr<HttpConnection> self);
  Task<void> ask_source();
  void resume_task();
  void fail();
  void park(Parked parked);

  bool respond_early(HttpResponse& response);
  void respond(HttpResponse& response);
  void begin_stream(std::shared_ptr<HttpBodySource> source);
  void end_response();
  void watch_client();
  void read_ahead();
  bool refuse(const HttpProblem& problem);
  bool refuse_slow(std::string_view detail);
  bool flush();
  void await_input();
  void make_room(std::size_t keep, std::size_t room);
  void read();
  void on_read(const boost::system::error_code& error, std::size_t count);
  void linger();
  bool is_idle() const;

  std::shared_ptr<HttpConnections> shared_;
  Stream stream_;
  HttpPeer peer_;
  Phase phase_ = Phase::head;
  bool running_ = false;  ///< run() is on the stack.
  bool reading_ = false;
  bool writing_ = false;
  bool last_ = false;  ///< The last response is in the batch.
  bool head_started_ = false;
  bool undecided_ = false;    ///< The handler is working on the head alone.
  bool unframed_ = false;     ///< The last response is a stream that ends with the connection.
  unsigned empty_lines_ = 0;  ///< Skipped since the last request.
  std::optional<ConnectionLimit> over_limit_;  ///< Set until its only request arrives.
  Instant now_{};                              ///< When the present event began.
  Instant deadline_{};
  Instant write_deadline_{};
  Flow taken_;  ///< Of the batch, since the client did not take all at once.

  // Input: [begin_, end_) of the buffer is unread. While a request is under way its head lies
  // before body_begin_ and must not move.
  std::unique_ptr<char[]> buffer_;
  std::size_t capacity_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t body_begin_ = 0;
  HeadScanner scanner_;
  HeadTraits traits_;
  BodyReader body_;
  Flow received_;               ///< Of the body.
  std::uint64_t body_max_ = 0;  ///< This and the next two are from the request's Admission.
  std::uint64_t body_expansion_ = 0;
  Duration body_timeout_{};
  bool body_reserved_ = false;  ///< body_permit_ was requested for this body.
  BodyBudget::Reservation body_permit_;
  std::shared_ptr<HttpConnection> queued_self_;      ///< While queued, no operation keeps it alive.
  std::optional<Semaphore::Permit> waiting_permit_;  ///< Granted, while the request waits.
  std::stop_source hangup_{std::nostopstate};        ///< Of HttpRequest::client_gone.

  HttpRequest request_;
  HttpResponse response_;
  std::optional<Continuation> continuation_;  ///< Of the handler, until the task takes it.
  bool answered_ = false;                     ///< response_ is complete.
  std::shared_ptr<HttpBodySource> source_;    ///< Of the body that is being sent.
  std::optional<Result<SharedBytes>> piece_;  ///< What it gave last.
  bool watching_ = false;                     ///< For the client's end of the connection.
  bool task_started_ = false;
  std::optional<Parked> parked_;  ///< The answering task between two requests.
  ResponseBatch batch_;
  std::size_t linger_left_;
  std::size_t index_ = 0;  ///< In shared_->open.
};

}  // namespace ouro::net
