// A TCP connection that may be protected by TLS.
//
// Without TLS every call goes straight to the socket. With TLS a request still costs one read and
// one write: OpenSSL works on buffers, and small pieces are gathered into one record. Asio's
// ssl::stream is not used because it writes one record per call, keeps 68 KiB per connection, and
// loses ciphertext when a non-blocking write would block.
#pragma once

#include "net/tls/tls_session.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

namespace ouro::net {

/// For use on the socket's executor. At most one read and one write may be pending, and their
/// handlers must keep the stream alive and in place.
class Stream {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using IoError = boost::system::error_code;
  using executor_type = Socket::executor_type;

  /// `tls` is the session that was negotiated on `socket`, if there is one.
  explicit Stream(Socket socket, std::unique_ptr<TlsSession> tls = nullptr)
      : socket_(std::move(socket)), tls_(std::move(tls)) {}

  executor_type get_executor() { return socket_.get_executor(); }
  Socket& socket() { return socket_; }
  /// Null without TLS.
  TlsSession* tls() const { return tls_.get(); }
  std::unique_ptr<TlsSession> release_tls() { return std::move(tls_); }
  /// "10.0.0.7:51234"; empty if the connection is broken.
  std::string remote_address() const;
  /// The message of `error`, or why TLS failed.
  std::string describe(const IoError& error) const;

  /// Waits for the first byte, which stays unread, and reports whether it begins TLS.
  void async_detect_tls(std::move_only_function<void(const IoError&, bool)> done);
  /// `done` may be called before this returns.
  void async_handshake(std::shared_ptr<const TlsContext> context, TlsSide side,
                       std::move_only_function<void(const IoError&)> done);

  /// With TLS, only the first two buffers are filled.
  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (!tls_) return socket_.async_read_some(buffers, std::forward<Handler>(handler));
    Targets targets;
    auto next = boost::asio::buffer_sequence_begin(buffers);
    for (boost::asio::mutable_buffer& target : targets)
      if (next != boost::asio::buffer_sequence_end(buffers)) target = *next++;
    async_decrypt(targets, Completion(std::forward<Handler>(handler)));
  }

  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (!tls_) return socket_.async_write_some(buffers, std::forward<Handler>(handler));
    encrypt(
        {boost::asio::buffer_sequence_begin(buffers), boost::asio::buffer_sequence_end(buffers)});
    async_flush(Completion(std::forward<Handler>(handler)));
  }

  /// These two need a non-blocking socket. Bytes count as written once the kernel has their
  /// ciphertext. After would_block the next write must begin with the same bytes.
  std::size_t read_some(boost::asio::mutable_buffer target, IoError& error);
  std::size_t write_some(std::span<const boost::asio::const_buffer> buffers, IoError& error);

  /// Whether bytes have arrived that no read has returned.
  bool has_unread() const;
  /// Sends close_notify if the socket takes it at once. Without it, the other side can tell that
  /// the stream was cut.
  void notify_close();
  void shutdown_send();
  void close();

 private:
  using Targets = std::array<boost::asio::mutable_buffer, 2>;
  using Completion = std::move_only_function<void(const IoError&, std::size_t)>;

  void continue_handshake(std::move_only_function<void(const IoError&)> done);
  std::size_t decrypt(const Targets& targets, IoError& error);
  void async_decrypt(const Targets& targets, Completion done);
  void async_receive(const Targets& targets, Completion done);
  void encrypt(std::span<const boost::asio::const_buffer> buffers);
  IoError flush();
  void async_flush(Completion done);
  void post(Completion done, const IoError& error, std::size_t count);

  Socket socket_;
  std::unique_ptr<TlsSession> tls_;
  std::size_t encrypted_ = 0;  // plaintext bytes whose ciphertext is not completely sent
  char first_byte_ = 0;
};

}  // namespace ouro::net
