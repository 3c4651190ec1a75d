#include "net/http/http_connection.hpp"

#include "base/check.hpp"
#include "base/work_class.hpp"
#include "runtime/http_deferral.hpp"

#include <boost/asio/post.hpp>

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <exception>

namespace ouro::net {
namespace {

using boost::system::error_code;

constexpr std::size_t request_buffer_size = 16 << 10;
constexpr std::size_t body_room_min = 4 << 10;
/// Responses wait for each other up to here; one alone may be larger.
constexpr std::size_t batch_max = 256 << 10;
/// Enough for a client that sends the whole of a value that is too large before it reads why: a
/// connection closed on unread bytes would be reset, and the answer lost.
constexpr std::size_t linger_bytes_max = 16 << 20;
constexpr unsigned empty_lines_max = 8;

/// Less than the real timeout, so that a request sent at the last moment still arrives in time.
std::uint64_t announced_seconds(Duration idle_timeout) {
  return static_cast<std::uint64_t>((idle_timeout - idle_timeout / 12) / std::chrono::seconds(1));
}

}  // namespace

HttpConnection::HttpConnection(std::shared_ptr<HttpConnections> shared, Stream stream)
    : shared_(std::move(shared)),
      stream_(std::move(stream)),
      peer_{stream_.remote_address(), stream_.tls() != nullptr},
      buffer_(std::make_unique_for_overwrite<char[]>(request_buffer_size)),
      capacity_(request_buffer_size),
      scanner_(shared_->options.limits),
      body_(shared_->options.limits),
      linger_left_(linger_bytes_max) {
  index_ = shared_->open.size();
  shared_->open.push_back(this);
  request_.has_hung_up = [this] { return has_hung_up(); };
  if (peer_.tls && stream_.tls()->identity()) {
    const TlsIdentity& client = *stream_.tls()->identity();
    peer_ = {std::move(peer_.address), true, client.user, client.sans, client.key};
  }
  error_code ignored;  // a connection that is broken already fails its first read
  stream_.socket().non_blocking(true, ignored);
  stream_.socket().set_option(asio::ip::tcp::no_delay(true), ignored);
}

HttpConnection::~HttpConnection() { close(); }

void HttpConnection::start() {
  now_ = shared_->clock.now();
  deadline_ = now_ + (shared_->finishing ? last_call : shared_->options.idle_timeout);
  read();
}

void HttpConnection::close() {
  if (phase_ == Phase::closed) return;
  const auto self = std::exchange(queued_self_, nullptr);
  if (phase_ != Phase::answering) body_permit_.release();  // else the handler still has the body
  phase_ = Phase::closed;
  error_code ignored;
  // Without chunked encoding, only a reset tells the client that the body is incomplete.
  if (unframed_ && (source_ || !batch_.empty()))
    stream_.socket().set_option(asio::socket_base::linger(true, 0), ignored);
  else
    stream_.notify_close();
  stream_.close();
  parked_.reset();
  if (source_) std::exchange(source_, nullptr)->stop(HttpStop::client_gone);
  end_waiting();
  shared_->open[index_] = shared_->open.back();
  shared_->open[index_]->index_ = index_;
  shared_->open.pop_back();
  shared_->closed->wake();
}

bool HttpConnection::is_idle() const {
  return phase_ == Phase::head && begin_ == end_ && batch_.empty();
}

/// A request may lie in the socket and nobody has looked yet: to close then would cut it off.
void HttpConnection::finish() {
  if (source_) source_->stop(HttpStop::shutdown);
  if (is_idle() && !stream_.has_unread()) close();
}

void HttpConnection::sweep(Instant now) {
  const auto self = shared_from_this();
  const HttpServerOptions& options = shared_->options;
  now_ = now;
  if (writing_) {
    const bool slow = taken_.is_slow(now, options.write_stall, options.write_rate_min);
    if (now >= write_deadline_ || slow) close();
  } else if (over_limit_ && is_idle()) {
    if (now >= deadline_ && refuse_over_limit()) run();
  } else if (is_queued()) {
    if (now >= deadline_) run();
  } else if (phase_ == Phase::answering) {
    if (!watching_) check_hangup();
  } else if (phase_ == Phase::lingering || is_idle()) {
    if (now >= deadline_) close();
  } else if (phase_ == Phase::head) {
    if (now >= deadline_ && refuse_slow("timed out reading the request head")) run();
  } else if (phase_ == Phase::body && body_is_too_slow(now)) {
    if (refuse_slow("timed out reading the request body")) run();
  }
}

bool HttpConnection::refuse_slow(std::string_view detail) {
  return refuse({.status = 408, .code = "request_timeout", .detail = std::string(detail)});
}

/// Does all that can be done without waiting, then waits for what is needed next.
void HttpConnection::run() {
  if (running_) return;
  running_ = true;
  do {
    while (step()) {
    }
  } while (flush());
  running_ = false;
  if (phase_ != Phase::closed) await_input();
}

bool HttpConnection::step() {
  switch (phase_) {
    case Phase::head:
      return step_head();
    case Phase::queued:
    case Phase::queued_midway:
      return step_queued();
    case Phase::body:
      return step_body();
    case Phase::answering:
      return step_answer();
    case Phase::streaming:
      return step_stream();
    default:
      return false;
  }
}

/// RFC 9112, section 2.2: some clients send CR LF after a body. False if no request has begun.
bool HttpConnection::skip_empty_lines() {
  for (; !head_started_ && empty_lines_ < empty_lines_max; ++empty_lines_, begin_ += 2) {
    const std::string_view unread(buffer_.get() + begin_, end_ - begin_);
    if (unread.empty() || unread == "\r") return false;
    if (!unread.starts_with("\r\n")) break;
  }
  return begin_ != end_;
}

bool HttpConnection::step_head() {
  const HttpServerOptions& options = shared_->options;
  if (last_ || writing_ || !skip_empty_lines()) return false;
  if (batch_.count() >= options.pipelining_max || batch_.size() >= batch_max) return false;
  if (!head_started_) {
    head_started_ = true;
    deadline_ = now_ + options.head_timeout;
  }
  switch (scanner_.scan({buffer_.get() + begin_, end_ - begin_})) {
    case HeadScanner::Progress::need_more:
      return false;
    case HeadScanner::Progress::bad:
      return refuse(scanner_.problem());
    default:
      break;
  }
  const std::size_t size = scanner_.size();
  scanner_.reset();
  make_room(size, body_room_min);
  const std::string_view head(buffer_.get() + begin_, size);
  begin_ += size;
  body_begin_ = begin_;
  return on_head(head);
}

bool HttpConnection::on_head(std::string_view bytes) {
  request_.head.route = nullptr;
  request_.head.peer = &peer_;
  if (const auto problem = parse_head(bytes, request_.head, traits_)) return refuse(*problem);
  const HttpHead& head = request_.head;
  request_.received = now_;
  phase_ = Phase::body;
  if (over_limit_) {
    if (!shared_->options.is_monitoring(head)) return refuse_over_limit();
    traits_.keep_alive = false;
  }
  if (const auto& filter = shared_->options.request_filter)
    if (std::optional<HttpResponse> response = filter(head)) return respond_early(*response);
  return admit();
}

bool HttpConnection::admit() {
  const HttpHead& head = request_.head;
  HttpHandler::Admission admission = shared_->handler.admit(head);
  request_.head.route = admission.route;
  if (admission.refusal.status == http_undecided) {
    undecided_ = true;
    phase_ = Phase::answering;
    start_answer();
    return true;
  }
  if (admission.refusal.status != 0) return respond_early(admission.refusal);
  return begin_waiting() ? begin_body(admission) : refuse_waiting();
}

/// Responds without reading the body. If there is one, the connection cannot be used again.
bool HttpConnection::respond_early(HttpResponse& response) {
  if (request_.head.chunked || request_.head.content_length > 0) response.close = true;
  respond(response);
  return true;
}

void HttpConnection::start_answer() {
  try {
    Continuation rest = shared_->handler.start(request_, response_);
    answered_ = !rest.valid();
    if (!answered_) continuation_.emplace(std::move(rest));
  } catch (...) {
    fail();  // one broken request must not end the others
  }
  if (!answered_) resume_task();
}

void HttpConnection::resume_task() {
  const WorkScope scope(WorkClass::none);  // the handler sets it
  if (!std::exchange(task_started_, true)) {
    asio::co_spawn(shared_->executor, answer_requests(shared_from_this()),
                   [](std::exception_ptr error) {
                     if (error) std::rethrow_exception(error);
                   });
    return;
  }
  check(parked_.has_value());
  Parked task(std::move(*parked_));
  parked_.reset();
  task();
}

Task<void> HttpConnection::answer_requests(std::shared_ptr<HttpConnection> self) {
  HttpConnection* const connection = self.get();
  auto park = [connection](auto handler) { connection->park(std::move(handler)); };
  while (connection->phase_ != Phase::closed) {
    ++connection->shared_->running_handlers;
    try {
      if (connection->source_) {
        Task<void> asked = connection->ask_source();
        co_await std::move(asked);
      } else {
        Continuation rest = std::move(*connection->continuation_);
        connection->continuation_.reset();
        co_await std::move(rest);
        connection->answered_ = true;
      }
    } catch (...) {
      connection->fail();
    }
    --connection->shared_->running_handlers;
    auto next =
        asio::async_initiate<const asio::use_awaitable_t<>, void()>(park, asio::use_awaitable);
    co_await std::move(next);
  }
}

void HttpConnection::fail() {
  if (source_) {
    piece_.emplace(Error{ErrorCode::closed, "the source of the body failed unexpectedly"});
    return;
  }
  answered_ = true;
  response_.status = 0;  // answered 500 by step_answer()
}

/// The task has answered and waits for the next request, or for the wish for another piece.
void HttpConnection::park(Parked parked) {
  if (phase_ == Phase::closed) return;  // and so ends the task
  parked_.emplace(std::move(parked));
  if (running_) return;
  const auto self = shared_from_this();
  now_ = shared_->clock.now();
  run();
}

bool HttpConnection::step_answer() {
  if (!answered_ || (task_started_ && !parked_)) return false;
  answered_ = false;
  HttpResponse response = std::exchange(response_, HttpResponse());
  request_.body = SharedBytes();
  body_permit_.release();
  if (std::exchange(undecided_, false)) {
    phase_ = Phase::body;
    if (response.status == http_undecided) return admit();
    response.close = true;  // the body is still unread
  }
  if (response.status == 0)
    return refuse({.status = 500, .code = "internal", .detail = "the request failed unexpectedly"});
  respond(response);
  return true;
}

void HttpConnection::respond(HttpResponse& response) {
  if (shared_->options.answered)
    shared_->options.answered(request_.head, response, now_ - request_.received);
  if (shared_->options.response_filter) shared_->options.response_filter(request_.head, response);
  over_limit_.reset();
  const std::shared_ptr<HttpBodySource> source =
      request_.head.method == HttpMethod::head ? nullptr : response.stream;
  // What the client has sent ahead is answered first.
  const bool parts = (shared_->parting || shared_->finishing) && begin_ == end_;
  last_ =
      last_ || response.close || !traits_.keep_alive || parts || (source && traits_.version_1_0);
  const ResponseContext context = {
      .head_request = request_.head.method == HttpMethod::head,
      .version_1_0 = traits_.version_1_0,
      .close = last_,
      .date = shared_->date,
      .keep_alive_seconds = announced_seconds(shared_->options.idle_timeout)};
  batch_.add(response, context);
  if (source) return begin_stream(source);
  end_response();
}

void HttpConnection::end_response() {
  end_waiting();
  phase_ = Phase::head;
  head_started_ = false;
  deadline_ = now_ + shared_->options.idle_timeout;
  if (begin_ == end_) begin_ = end_ = 0;
  empty_lines_ = 0;
}

void HttpConnection::begin_stream(std::shared_ptr<HttpBodySource> source) {
  phase_ = Phase::streaming;
  unframed_ = traits_.version_1_0;
  // A client that vanished without a word is given up once what was sent stays unacknowledged.
  const auto patience = std::chrono::ceil<std::chrono::milliseconds>(shared_->options.write_stall);
  const int milliseconds = static_cast<int>(patience.count());
  setsockopt(stream_.socket().native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds,
             sizeof milliseconds);
  source_ = std::move(source);
  if (shared_->finishing) source_->stop(HttpStop::shutdown);
  resume_task();  // what it has at once leaves together with the head
}

/// The task asks for one piece. The source outlives a connection that closes meanwhile.
Task<void> HttpConnection::ask_source() {
  const std::shared_ptr<HttpBodySource> source = source_;
  Task<Result<SharedBytes>> next = source->next();
  Result<SharedBytes> piece = co_await std::move(next);
  piece_.emplace(std::move(piece));
}

bool HttpConnection::step_stream() {
  if (!parked_) return false;
  if (!piece_) {
    if (writing_ || !batch_.empty()) return false;
    // Posted: a source that always has more must not keep the loop from other connections.
    asio::post(shared_->executor,
               [task = std::exchange(parked_, std::nullopt)]() mutable { (*task)(); });
    return false;
  }
  Result<SharedBytes> piece = *std::exchange(piece_, std::nullopt);
  if (!piece) {
    close();
    return false;
  }
  const bool ends = piece->empty();
  batch_.add_piece(*std::move(piece), traits_.version_1_0);
  if (!ends) return true;
  source_.reset();
  last_ = last_ || shared_->finishing;
  end_response();
  return true;
}

/// A client that leaves is noticed while there is nothing to write to it, too. Waits instead of
/// reading into the buffer: the next request may be parsed there before this ends.
void HttpConnection::watch_client() {
  if (watching_ || end_ - begin_ >= request_buffer_size) return;
  watching_ = true;
  stream_.socket().async_wait(asio::ip::tcp::socket::wait_read,
                              [self = shared_from_this()](const error_code&) {
                                self->watching_ = false;
                                if (self->phase_ == Phase::streaming) self->read_ahead();
                                if (self->phase_ == Phase::answering) self->check_hangup();
                              });
}

void HttpConnection::read_ahead() {
  if (end_ == capacity_) make_room(end_ - begin_, 1);
  error_code error;
  const std::size_t count =
      stream_.read_some(asio::mutable_buffer(buffer_.get() + end_, capacity_ - end_), error);
  if (error == asio::error::would_block) return watch_client();
  on_read(error, count);
}

/// Answers a request that cannot be answered properly; what follows it cannot be trusted.
bool HttpConnection::refuse(const HttpProblem& problem) {
  if (phase_ == Phase::head) {
    request_.head = HttpHead();  // what it had is of the request before
    request_.received = now_;
  }
  last_ = true;
  HttpResponse refusal = shared_->handler.refuse(problem.status, problem.code, problem.detail);
  respond(refusal);
  return true;
}

/// Writes what is ready. True if all of it is gone, so that more may be done.
bool HttpConnection::flush() {
  if (phase_ == Phase::closed || writing_ || batch_.empty()) return false;
  while (!batch_.empty()) {
    error_code error;
    const std::size_t count = stream_.write_some(batch_.buffers(), error);
    if (error == asio::error::would_block || error == asio::error::try_again) {
      writing_ = true;
      write_deadline_ = now_ + shared_->options.write_stall;
      if (taken_.since == Instant()) taken_.since = now_;
      stream_.socket().async_wait(asio::ip::tcp::socket::wait_write,
                                  [self = shared_from_this()](const error_code& failure) {
                                    self->writing_ = false;
                                    if (self->phase_ == Phase::closed) return;
                                    if (failure) return self->close();
                                    self->now_ = self->shared_->clock.now();
                                    self->run();
                                  });
      return false;
    }
    if (error) {
      close();
      return false;
    }
    batch_.written(count);
    taken_.bytes += count;
  }
  // The client counts idle time from the end of a response, however long it took to read it.
  if (taken_.since != Instant() && is_idle()) deadline_ = now_ + shared_->options.idle_timeout;
  taken_ = Flow();
  return true;
}

void HttpConnection::await_input() {
  if (phase_ == Phase::answering && waiting_permit_) return watch_client();
  if (writing_ || phase_ == Phase::answering || is_queued()) return;
  if (phase_ == Phase::streaming) return watch_client();
  if (last_ && phase_ == Phase::head) return linger();
  if (reading_) return;
  if (phase_ == Phase::head) {
    if (shared_->finishing && is_idle() && !stream_.has_unread()) return close();
    if (end_ == capacity_) make_room(end_ - begin_, 1);
  }
  if (phase_ == Phase::body && begin_ == end_) begin_ = end_ = body_begin_;
  read();
}

/// Provides for `room` bytes after the first `keep` unread ones. Only between two requests.
void HttpConnection::make_room(std::size_t keep, std::size_t room) {
  if (capacity_ - begin_ >= keep + room) return;
  const std::size_t unread = end_ - begin_;
  std::size_t capacity = capacity_;
  while (capacity < keep + room) capacity *= 2;
  if (capacity == capacity_) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, unread);
  } else {
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::memcpy(larger.get(), buffer_.get() + begin_, unread);
    buffer_ = std::move(larger);
    capacity_ = capacity;
  }
  begin_ = 0;
  end_ = unread;
}

void HttpConnection::read() {
  const std::span<char> direct = phase_ == Phase::body ? body_.space() : std::span<char>();
  asio::mutable_buffer target(buffer_.get() + end_, capacity_ - end_);
  if (phase_ == Phase::lingering) target = asio::mutable_buffer(buffer_.get(), capacity_);
  if (!direct.empty()) target = asio::mutable_buffer(direct.data(), direct.size());
  reading_ = true;
  stream_.async_read_some(target, [self = shared_from_this(), into_body = !direct.empty()](
                                      const error_code& error, std::size_t count) {
    self->reading_ = false;
    if (into_body && self->phase_ == Phase::body) {
      self->body_.filled(count);
      self->received_.bytes += count;
    }
    self->on_read(error, into_body ? 0 : count);
  });
}

void HttpConnection::on_read(const error_code& error, std::size_t count) {
  if (phase_ == Phase::closed) return;
  if (error) return close();
  if (phase_ == Phase::lingering) {
    if (count >= linger_left_) return close();
    linger_left_ -= count;
    return read();
  }
  now_ = shared_->clock.now();
  end_ += count;
  run();
}

/// Says that nothing more will be sent, and listens on for a while: closing with unread bytes would
/// reset the connection, perhaps before the client has read the last response.
void HttpConnection::linger() {
  phase_ = Phase::lingering;
  deadline_ = now_ + shared_->options.linger;
  stream_.shutdown_send();
  if (!reading_) read();
}

}  // namespace ouro::net
