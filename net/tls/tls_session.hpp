// The TLS protocol of one connection, without a socket: ciphertext in, ciphertext out.
#pragma once

#include "net/tls/tls_context.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace ouro::net {

enum class TlsSide : std::uint8_t { client, server };

/// For one thread at a time.
class TlsSession {
 public:
  static constexpr std::size_t record_size = 16 << 10;  ///< The most plaintext in one record.
  /// The session fails if more ciphertext than this waits in output().
  static constexpr std::size_t output_max = 256 << 10;
  /// TLS 1.3 updates the key of a direction after this much plaintext, far below the limit of
  /// AES-GCM (RFC 8446, section 5.5). Clients get fewer updates, because early releases of OpenSSL
  /// 1.1.1 accept only 32 on a connection.
  static constexpr std::uint64_t key_lifetime(TlsUse use) {
    return std::uint64_t{use == TlsUse::peer ? 64U : 1024U} << 20;
  }

  enum class State : std::uint8_t {
    handshaking,
    open,
    closed,  ///< The other side sent close_notify. Writing is still possible.
    failed,  ///< See failure(). output() may hold an alert.
  };

  TlsSession(std::shared_ptr<const TlsContext> context, TlsSide side);
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;
  ~TlsSession();

  State state() const { return state_; }
  const std::string& failure() const { return failure_; }
  /// Whether the other side has sent anything that looks like a TLS record.
  bool heard_tls() const { return heard_tls_; }
  /// After the handshake; nothing if the other side sent no certificate.
  const std::optional<TlsIdentity>& identity() const { return identity_; }
  /// False if the client's certificate has expired at `now` (seconds since 1970), or `current`
  /// does not accept it.
  bool still_trusts_client(const std::shared_ptr<const TlsContext>& current, std::int64_t now);

  /// Where to put received ciphertext. Only after handshake() or read() has used up the last.
  std::span<char> input_space();
  void received(std::size_t count);
  /// Whether received bytes have not been returned by read() yet.
  bool has_input() const;

  /// Continues the handshake as far as the input allows.
  void handshake();
  /// Decrypts into `target` and returns the count; 0 if more input is needed or it is not open.
  std::size_t read(std::span<char> target);
  /// Encrypts all of `plaintext` into output().
  void write(std::string_view plaintext);
  /// Appends close_notify to output().
  void shutdown();

  /// Ciphertext to be sent.
  std::string_view output() const { return std::string_view(output_).substr(output_sent_); }
  void sent(std::size_t count);

 private:
  struct Transport;  // OpenSSL's view of the two buffers
  void on_stall();
  void update_keys();

  std::shared_ptr<const TlsContext> context_;
  std::shared_ptr<const TlsContext> verified_with_;
  ssl_st* ssl_;
  State state_ = State::handshaking;
  bool starved_ = false;  // OpenSSL's last call stopped for lack of input
  bool heard_any_ = false;
  bool heard_tls_ = false;
  const std::uint64_t key_lifetime_;
  std::uint64_t written_under_key_ = 0;
  std::uint64_t read_under_key_ = 0;  // since this side last requested an update
  std::string failure_;
  std::optional<TlsIdentity> identity_;

  std::unique_ptr<char[]> input_;
  std::size_t input_capacity_ = 0;
  std::size_t input_begin_ = 0;
  std::size_t input_end_ = 0;
  std::string output_;
  std::size_t output_sent_ = 0;
};

/// Whether a stream that begins with this byte is TLS: a handshake or an alert record.
constexpr bool begins_tls(char byte) { return byte == 0x16 || byte == 0x15; }

}  // namespace ouro::net
