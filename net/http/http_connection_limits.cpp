// The part of HttpConnection that enforces the limits on connections and on body memory.
//
// A large body is read only after its size is reserved. Until then the socket is not read, so TCP
// flow control holds the client back. A chunked body reserves its maximum once it turns out to be
// large, and returns the excess when it is complete. No connection waits while it holds a
// reservation, so waiting connections cannot deadlock.
#include "net/http/http_connection.hpp"

#include <boost/asio/post.hpp>

#include <poll.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::net {
namespace {

/// How long a connection over a limit may take to begin a monitoring request.
constexpr Duration over_limit_grace = std::chrono::seconds(1);

}  // namespace

void HttpConnection::start_over_limit(ConnectionLimit limit) {
  over_limit_ = limit;
  now_ = shared_->clock.now();
  deadline_ = now_ + over_limit_grace;
  if (!shared_->options.is_monitoring) refuse_over_limit();
  run();
}

void HttpConnection::start_without_tls() {
  now_ = shared_->clock.now();
  refuse({.status = 400,
          .code = "tls_required",
          .detail = "this port requires TLS, and the request was plain HTTP: use https://"});
  run();
}

void HttpConnection::check_certificate(const std::shared_ptr<const TlsContext>& current,
                                       WallTime now) {
  const auto seconds = static_cast<std::int64_t>(now / 1'000'000);
  if (!peer_.tls || stream_.tls()->still_trusts_client(current, seconds)) return;
  const auto self = shared_from_this();
  close();
}

bool HttpConnection::refuse_over_limit() {
  const ConnectionLimit limit = *std::exchange(over_limit_, std::nullopt);
  shared_->note_rejected(limit);
  return refuse(
      {.status = 503,
       .code = "overloaded",
       .detail = limit == ConnectionLimit::connections
                     ? "there are too many connections: reuse connections, or use another node"
                     : "there are too many connections for the limit on open files: reuse "
                       "connections, or raise the node's limit"});
}

/// False if the request waits for events and the budget for such requests is used up.
bool HttpConnection::begin_waiting() {
  const HttpServerOptions& options = shared_->options;
  const std::size_t limit = options.waiting_limit ? options.waiting_limit(request_.head) : 0;
  if (limit == 0) return true;
  if (options.waiting_budget.used() >= limit) return false;
  Semaphore::Permit permit = options.waiting_budget.try_acquire(1);
  if (!permit.granted()) return false;
  waiting_permit_.emplace(std::move(permit));
  ++shared_->waiting;
  hangup_ = std::stop_source();
  request_.client_gone = hangup_.get_token();
  return true;
}

void HttpConnection::end_waiting() {
  if (!waiting_permit_) return;
  waiting_permit_.reset();
  --shared_->waiting;
  if (phase_ == Phase::closed)
    hangup_.request_stop();
  else
    request_.client_gone = {};
}

/// Does not read: the request still points into the buffer. While unread bytes lie before the end
/// of the connection, as with TLS, each sweep looks again.
void HttpConnection::check_hangup() {
  if (!waiting_permit_ || hangup_.stop_requested()) return;
  pollfd socket{stream_.socket().native_handle(), POLLIN | POLLRDHUP, 0};
  const int ready = ::poll(&socket, 1, 0);
  if (ready == 0) return watch_client();
  if (ready > 0 && socket.revents != POLLIN) hangup_.request_stop();
}

bool HttpConnection::has_hung_up() {
  if (phase_ == Phase::closed) return true;
  pollfd socket{stream_.socket().native_handle(), POLLRDHUP, 0};
  return ::poll(&socket, 1, 0) > 0;
}

bool HttpConnection::refuse_waiting() {
  return refuse(
      {.status = 503,
       .code = "overloaded",
       .detail = "this node has reached its limit of " +
                 std::to_string(shared_->options.waiting_limit(request_.head)) +
                 " watches, long polls and lock requests: use another node, or retry later"});
}

bool HttpConnection::begin_body(const HttpHandler::Admission& admission) {
  const HttpHead& head = request_.head;
  body_max_ = admission.body_size_max;
  body_expansion_ = admission.body_expansion;
  body_timeout_ = admission.timeout;
  body_reserved_ = false;
  const std::uint64_t size = head.content_length + body_expansion_;
  // A body over the route's limit is rejected by start_body() without waiting.
  if (size <= HttpHandler::small_body || head.content_length > body_max_) return start_body();
  if (head.content_length > shared_->body_budget.capacity()) return refuse_body();
  return reserve_body((head.chunked ? body_max_ : head.content_length) + body_expansion_,
                      Phase::queued);
}

bool HttpConnection::start_body() {
  phase_ = Phase::body;
  body_.start(request_.head, body_max_);
  received_ = {now_, 0};
  if (body_.bad()) return refuse(body_.problem());
  if (traits_.expects_continue && begin_ == end_ && !body_.done()) batch_.add_continue();
  return true;
}

bool HttpConnection::reserve_body(std::uint64_t bytes, Phase waiting) {
  phase_ = waiting;
  body_reserved_ = true;
  queued_self_ = shared_from_this();
  // The last fifth of the timeout is left for reading the body and doing the work. A request that
  // started later would probably time out with an unknown outcome, which is worse than a 503.
  deadline_ = std::max(request_.received + body_timeout_ - body_timeout_ / 5, now_ + Duration(1));
  const HttpHandlerState* const state = request_.head.handler_state.get();
  const WorkClass tenant = state != nullptr ? state->work_class : WorkClass::none;
  body_permit_ = shared_->body_budget.reserve(
      bytes, tenant, [weak = weak_from_this(), loop = shared_->executor] {
        asio::post(loop, [weak] {
          const std::shared_ptr<HttpConnection> self = weak.lock();
          if (!self || !self->is_queued()) return;
          self->now_ = self->shared_->clock.now();
          self->run();
        });
      });
  return true;
}

bool HttpConnection::step_queued() {
  if (now_ >= deadline_) return refuse_body();
  if (!body_permit_.advance()) return false;
  queued_self_.reset();  // the caller of run() holds a reference
  if (phase_ == Phase::queued) return start_body();
  phase_ = Phase::body;
  received_ = {now_, 0};
  return true;
}

bool HttpConnection::step_body() {
  const std::size_t used = body_.feed({buffer_.get() + begin_, end_ - begin_});
  begin_ += used;
  received_.bytes += used;
  if (body_.bad()) return refuse(body_.problem());
  if (body_.held() > HttpHandler::small_body) {
    if (body_.held() > shared_->body_budget.capacity()) return refuse_body();
    if (!body_reserved_)
      return reserve_body(body_.done() ? body_.held() : body_max_, Phase::queued_midway);
  }
  if (!body_.done()) return false;
  body_permit_.shrink(body_.held() + body_expansion_);
  request_.body = body_.take();
  phase_ = Phase::answering;
  start_answer();
  return true;
}

/// No read into the body is pending when this is called, so its memory is freed at once.
bool HttpConnection::refuse_body() {
  body_.reset();
  body_permit_.release();
  queued_self_.reset();
  return refuse({.status = 503,
                 .code = "overloaded",
                 .detail = "no memory became available for the request body in time; nothing was "
                           "written. Retry, or allow a longer wait with the timeout parameter"});
}

bool HttpConnection::body_is_too_slow(Instant now) const {
  const HttpServerOptions& options = shared_->options;
  if (received_.is_slow(now, options.body_grace, options.body_rate_min)) return true;
  // Past its timeout a request must not keep memory from those that can still succeed.
  return body_reserved_ && now >= request_.received + body_timeout_ &&
         shared_->body_budget.waiting() > 0;
}

}  // namespace ouro::net
