#include "net/peer/peer_link.hpp"

#include "base/address_text.hpp"
#include "runtime/post.hpp"

#include <algorithm>
#include <utility>

namespace ouro::net {

void fail_later(PeerContext& context, PendingCalls::Done done, Error error) {
  post_to(context.executor,
          [done = std::move(done), error = std::move(error)]() mutable { done(std::move(error)); });
}

PeerLink::PeerLink(PeerContext& context, PeerAddress address, PeerLane lane)
    : context_(context),
      address_(std::move(address)),
      lane_(lane),
      calls_(context.options.calls_max, context.options.parked_calls_max),
      backoff_(context.options.backoff_min) {}

PeerLink::~PeerLink() {
  if (connection_) connection_->close();
}

std::string PeerLink::name() const {
  return "node " + std::to_string(to_integer(address_.node)) + " at " +
         address_text(address_.host, address_.port);
}

void PeerLink::call(Message request, Instant deadline, Done done) {
  const Instant now = context_.clock.now();
  const std::size_t attachment_size = request.attachment_size();
  if (request.meta.size() > meta_size_max || attachment_size > attachment_size_max) {
    fail_later(context_, std::move(done),
               Error{ErrorCode::invalid_argument, "message to " + name() + " is too large"});
    return;
  }
  if (deadline <= now) {
    context_.counters.calls_timed_out.add();
    fail_later(context_, std::move(done),
               Error{ErrorCode::timeout,
                     "the deadline passed before the request to " + name() + " was sent"});
    return;
  }
  if (parting_) {
    context_.counters.calls_unreachable.add();
    fail_later(context_, std::move(done),
               Error{ErrorCode::unreachable, name() + ": " + last_failure_});
    return;
  }
  const std::size_t queued = connection_ ? connection_->queued() : 0;
  const std::size_t size = frame_header_size + request.meta.size() + attachment_size;
  if (calls_.full(request.parks) ||
      (queued > 0 && queued + size > context_.options.queued_bytes_max)) {
    context_.counters.calls_refused.add();
    fail_later(context_, std::move(done),
               Error{ErrorCode::busy, "too many requests are in flight to " + name()});
    return;
  }
  realign();
  if (!connection_ && !ended_ && now >= retry_at_) dial();
  if (!connection_) {
    context_.counters.calls_unreachable.add();
    fail_later(context_, std::move(done),
               Error{ErrorCode::unreachable, name() + ": " + last_failure_});
    return;
  }
  context_.counters.calls.add();
  FrameHeader header;
  header.type = FrameType::request;
  progress_.last_request =
      calls_.add(deadline, connection_->queue_end(), std::move(done), request.parks);
  header.stream = stream_of_call(progress_.last_request, current_work_class);
  if (request.idle_timeout.count() == 0) {
    connection_->send(header, request, deadline);
    context_.wake_at(deadline);
    return;
  }
  header.deadline_ms = milliseconds_until(deadline, now);
  connection_->send(header, request);
  const IdleTimeout timeout(request.idle_timeout, connection_->queue_end());
  calls_.set_idle_timeout(progress_.last_request, timeout, now);
  context_.wake_at(now + timeout.interval());
}

void PeerLink::connect() {
  if (!connection_ && !ended_) dial();
}

void PeerLink::dial() {
  opened_ = false;
  progress_ = {};
  connection_ = std::make_shared<PeerConnection>(context_, *this);
  connection_->dial(address_.host, address_.port, address_.node, lane_);
  context_.wake_at(connection_->due());
}

/// Replaces an idle connection that was dialled before the loop knew its position or the peer's
/// region.
void PeerLink::realign() {
  if (!connection_ || connection_->is_aligned()) return;
  if (!connection_->open() || parting_ || calls_.size() > 0 || connection_->queued() > 0) return;
  std::exchange(connection_, nullptr)->close();
  realigned_ = true;
  dial();
}

void PeerLink::on_open(const Hello& peer) {
  realigned_ = false;
  opened_ = healthy_ = true;
  boot_ = peer.boot;
  backoff_ = context_.options.backoff_min;
  context_.wake_at(connection_->due());
}

void PeerLink::on_frame(Frame frame) {
  if (frame.header.type == FrameType::request) {
    refuse_request(frame.header.stream);
    return;
  }
  if (frame.header.stream == farewell_stream) return begin_to_part();
  frame.header.stream = call_of_stream(frame.header.stream, progress_.last_request);
  progress_.last_response = std::max(progress_.last_response, frame.header.stream);
  Done done = calls_.take(frame.header.stream);
  part_if_done();
  if (!done) return;  // its deadline has passed
  if (frame.header.type == FrameType::reply)
    done(std::move(frame.message));
  else
    done(decode_error(frame.message.meta));
}

// The peer ends. It still answers what it was asked, and waits for this side to close.
void PeerLink::begin_to_part() {
  parting_ = true;
  healthy_ = false;
  last_failure_ = "it is shutting down";
  part_if_done();
}

void PeerLink::part_if_done() {
  if (parting_ && connection_ && calls_.size() == 0)
    connection_->fail(Error{ErrorCode::connection_lost, "it is shutting down"});
}

void PeerLink::refuse_request(std::uint64_t stream) {
  FrameHeader header;
  header.type = FrameType::error;
  header.stream = stream;
  Message reason;
  reason.meta = encode_error(Error{ErrorCode::unsupported,
                                   "requests must use a connection opened by the requesting node"});
  connection_->send(header, reason);
}

// Clients wait for the other calls, such as scans, so these fail as early as on any lane.
bool PeerLink::on_stall() {
  if (lane_ != PeerLane::bulk || !calls_.has_idle_timeouts()) return false;
  for (Done& done : calls_.take_with_deadline()) {
    context_.counters.calls_lost.add();
    fail_later(context_, std::move(done),
               Error{ErrorCode::connection_lost, name() + ": the connection has stalled"});
  }
  return true;
}

void PeerLink::on_closed(const Error& reason) {
  const std::shared_ptr<PeerConnection> ended = std::exchange(connection_, nullptr);
  if (!opened_) context_.counters.dials_failed.add();
  lost_ = lost_ || opened_ || realigned_;
  healthy_ = parting_ = false;
  last_failure_ = reason.message;
  const auto half = static_cast<std::uint64_t>(backoff_.count()) / 2;
  const auto jitter = Duration(static_cast<std::int64_t>(context_.random.below(half + 1)));
  retry_at_ = context_.clock.now() + backoff_ + jitter;
  backoff_ = std::min(2 * backoff_, context_.options.backoff_max);
  if (redials()) context_.wake_at(retry_at_);
  fail_calls(ended->given_end(), reason.message);
}

void PeerLink::fail_calls(std::uint64_t given_end, const std::string& reason) {
  for (PendingCalls::Lost& lost : calls_.take_all(given_end)) {
    Counter& counter =
        lost.perhaps_written ? context_.counters.calls_lost : context_.counters.calls_unreachable;
    counter.add();
    const ErrorCode code =
        lost.perhaps_written ? ErrorCode::connection_lost : ErrorCode::unreachable;
    fail_later(context_, std::move(lost.done), Error{code, name() + ": " + reason});
  }
}

void PeerLink::tick(Instant now) {
  if (connection_ && calls_.has_idle_timeouts() && now >= calls_.earliest_deadline()) {
    progress_.delivered = connection_->acknowledged_end();
    progress_.received = connection_->payload_received();
  }
  for (Done& done : calls_.take_expired(now, progress_)) {
    context_.counters.calls_timed_out.add();
    fail_later(context_, std::move(done),
               Error{ErrorCode::timeout, name() + " did not respond in time"});
  }
  part_if_done();
  realign();
  if (connection_)
    connection_->tick(now);
  else if (!ended_ && redials() && now >= retry_at_)
    dial();
}

Instant PeerLink::due() const {
  Instant due = calls_.earliest_deadline();
  if (connection_)
    due = std::min(due, connection_->due());
  else if (!ended_ && redials())
    due = std::min(due, retry_at_);
  return due;
}

void PeerLink::excuse(Instant now) {
  if (connection_) connection_->excuse(now);
}

PeerLinkStatus PeerLink::status() const {
  PeerLinkStatus status;
  status.node = address_.node;
  status.lane = lane_;
  status.open = connection_ && connection_->open();
  status.boot = boot_;
  status.calls = calls_.size();
  status.last_failure = last_failure_;
  return status;
}

void PeerLink::close(const std::string& reason) {
  ended_ = true;
  last_failure_ = reason;
  const std::shared_ptr<PeerConnection> ended = std::exchange(connection_, nullptr);
  if (!ended) return;
  ended->close();
  fail_calls(ended->given_end(), reason);
}

}  // namespace ouro::net
