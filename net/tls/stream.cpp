#include "net/tls/stream.hpp"

#include <boost/asio/post.hpp>

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace ouro::net {
namespace {

/// Plaintext that one write takes. It bounds the ciphertext held for a slow reader.
constexpr std::size_t encrypted_max = 4 * TlsSession::record_size;

boost::asio::mutable_buffer input_buffer(TlsSession& session) {
  const std::span<char> space = session.input_space();
  return {space.data(), space.size()};
}

Stream::IoError tls_failure() { return boost::asio::error::connection_aborted; }

}  // namespace

std::string Stream::remote_address() const {
  IoError error;
  const auto endpoint = socket_.remote_endpoint(error);
  if (error) return {};
  boost::asio::ip::address address = endpoint.address();
  // A listener on :: sees IPv4 clients as ::ffff:10.0.0.1.
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    address = make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
  const std::string host = address.to_string();
  return (address.is_v6() ? "[" + host + "]:" : host + ":") + std::to_string(endpoint.port());
}

std::string Stream::describe(const IoError& error) const {
  return tls_ && !tls_->failure().empty() ? "TLS: " + tls_->failure() : error.message();
}

void Stream::async_detect_tls(std::move_only_function<void(const IoError&, bool)> done) {
  socket_.async_receive(boost::asio::buffer(&first_byte_, 1), Socket::message_peek,
                        [this, done = std::move(done)](const IoError& error, std::size_t) mutable {
                          done(error, begins_tls(first_byte_));
                        });
}

void Stream::async_handshake(std::shared_ptr<const TlsContext> context, TlsSide side,
                             std::move_only_function<void(const IoError&)> done) {
  tls_ = std::make_unique<TlsSession>(std::move(context), side);
  continue_handshake(std::move(done));
}

void Stream::continue_handshake(std::move_only_function<void(const IoError&)> done) {
  tls_->handshake();
  const IoError flushed = flush();
  if (flushed == boost::asio::error::would_block)
    return socket_.async_wait(Socket::wait_write,
                              [this, done = std::move(done)](const IoError& error) mutable {
                                if (error) return done(error);
                                continue_handshake(std::move(done));
                              });
  if (flushed || tls_->state() != TlsSession::State::handshaking) return done(flushed);
  socket_.async_read_some(
      input_buffer(*tls_),
      [this, done = std::move(done)](const IoError& error, std::size_t count) mutable {
        if (error) return done(error);
        tls_->received(count);
        continue_handshake(std::move(done));
      });
}

// 0 without an error: more ciphertext is needed.
std::size_t Stream::decrypt(const Targets& targets, IoError& error) {
  std::size_t total = 0;
  for (const boost::asio::mutable_buffer& target : targets) {
    const std::size_t count = tls_->read({static_cast<char*>(target.data()), target.size()});
    total += count;
    if (count < target.size()) break;
  }
  if (total == 0 && tls_->state() == TlsSession::State::closed) error = boost::asio::error::eof;
  if (total == 0 && tls_->state() == TlsSession::State::failed) error = tls_failure();
  return total;
}

void Stream::async_decrypt(const Targets& targets, Completion done) {
  IoError error;
  const std::size_t count = decrypt(targets, error);
  if (count > 0 || error || boost::asio::buffer_size(targets) == 0)
    post(std::move(done), error, count);
  else
    async_receive(targets, std::move(done));
}

void Stream::async_receive(const Targets& targets, Completion done) {
  socket_.async_read_some(input_buffer(*tls_), [this, targets, done = std::move(done)](
                                                   IoError error, std::size_t received) mutable {
    if (!error && !socket_.is_open()) error = boost::asio::error::operation_aborted;
    if (error) return done(error, 0);
    tls_->received(received);
    const std::size_t count = decrypt(targets, error);
    if (count > 0 || error) return done(error, count);
    async_receive(targets, std::move(done));
  });
}

std::size_t Stream::read_some(boost::asio::mutable_buffer target, IoError& error) {
  if (!tls_) return socket_.read_some(target, error);
  error.clear();
  const Targets targets{target, {}};
  std::size_t count = decrypt(targets, error);
  if (count > 0 || error || target.size() == 0) return count;
  tls_->received(socket_.read_some(input_buffer(*tls_), error));
  if (!error) count = decrypt(targets, error);
  if (count == 0 && !error) error = boost::asio::error::would_block;
  return count;
}

// Whole records are encrypted from where they are. Smaller pieces share a record.
void Stream::encrypt(std::span<const boost::asio::const_buffer> buffers) {
  constexpr std::size_t record = TlsSession::record_size;
  std::array<char, record> gathered;
  std::size_t filled = 0;
  for (const boost::asio::const_buffer& buffer : buffers) {
    std::string_view rest(static_cast<const char*>(buffer.data()),
                          std::min(buffer.size(), encrypted_max - encrypted_));
    encrypted_ += rest.size();
    while (!rest.empty()) {
      const std::string_view piece = rest.substr(0, record - filled);
      rest.remove_prefix(piece.size());
      if (piece.size() == record) {
        tls_->write(piece);
        continue;
      }
      std::memcpy(gathered.data() + filled, piece.data(), piece.size());
      filled += piece.size();
      if (filled == record) tls_->write({gathered.data(), std::exchange(filled, 0)});
    }
  }
  tls_->write({gathered.data(), filled});
}

// A failed session still tries to send its alert.
Stream::IoError Stream::flush() {
  IoError error;
  while (!error && !tls_->output().empty()) {
    const std::string_view output = tls_->output();
    const ssize_t count =
        ::send(socket_.native_handle(), output.data(), output.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (count >= 0)
      tls_->sent(static_cast<std::size_t>(count));
    else if (errno != EINTR)
      error.assign(errno, boost::system::system_category());
  }
  return tls_->state() == TlsSession::State::failed ? tls_failure() : error;
}

std::size_t Stream::write_some(std::span<const boost::asio::const_buffer> buffers, IoError& error) {
  if (!tls_) return socket_.write_some(buffers, error);
  if (encrypted_ == 0) encrypt(buffers);
  error = flush();
  return error ? 0 : std::exchange(encrypted_, 0);
}

void Stream::async_flush(Completion done) {
  const IoError flushed = flush();
  if (flushed != boost::asio::error::would_block)
    return post(std::move(done), flushed, flushed ? 0 : std::exchange(encrypted_, 0));
  socket_.async_wait(Socket::wait_write,
                     [this, done = std::move(done)](const IoError& error) mutable {
                       if (error) return done(error, 0);
                       async_flush(std::move(done));
                     });
}

void Stream::post(Completion done, const IoError& error, std::size_t count) {
  boost::asio::post(socket_.get_executor(),
                    [done = std::move(done), error, count]() mutable { done(error, count); });
}

bool Stream::has_unread() const {
  IoError error;
  return (tls_ && tls_->has_input()) || (socket_.available(error) > 0 && !error);
}

void Stream::notify_close() {
  if (!tls_ || encrypted_ > 0) return;
  tls_->shutdown();
  static_cast<void>(flush());
}

void Stream::shutdown_send() {
  notify_close();
  IoError ignored;  // then it is closed already
  socket_.shutdown(Socket::shutdown_send, ignored);
}

void Stream::close() {
  IoError ignored;
  socket_.close(ignored);
}

}  // namespace ouro::net
