// The client side of TLS for the load generator, which does its own socket I/O.
#pragma once

#include "base/result.hpp"
#include "client/credentials.hpp"

#include <memory>
#include <string>
#include <string_view>

struct ssl_ctx_st;
struct ssl_st;

namespace ouro::client {

/// Trusted CAs and the client certificate, shared by all channels.
using TlsClientContext = std::shared_ptr<ssl_ctx_st>;

/// `alpn` is the one application protocol to offer, or empty. Error invalid_argument names the file
/// that cannot be used.
Result<TlsClientContext> make_tls_client_context(const Credentials& credentials,
                                                 std::string_view alpn = {});

/// One TLS connection as a filter between plaintext and the bytes of a socket. It verifies the
/// server's certificate and name. For one thread.
class TlsChannel {
 public:
  TlsChannel(const TlsClientContext& context, const std::string& host);

  /// Advances the handshake with bytes from the socket; true once it has finished. Errors:
  /// untrusted for the server's certificate, else unreachable.
  Result<bool> handshake(std::string_view received);
  /// Appends the plaintext of bytes from the socket. False if the connection has ended.
  bool decrypt(std::string_view received, std::string& plaintext);
  bool encrypt(std::string_view plaintext);
  /// Takes the bytes that must be written to the socket.
  std::string take_output();

 private:
  void feed(std::string_view received);

  std::unique_ptr<ssl_st, void (*)(ssl_st*)> ssl_;
};

}  // namespace ouro::client
