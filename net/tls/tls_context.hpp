// One validated set of TLS credentials, and the rules for the certificate of the other side.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

struct ssl_st;

namespace ouro::net {

enum class TlsUse : std::uint8_t {
  http,  ///< TLS 1.2 and 1.3. Client certificates are optional.
  peer,  ///< TLS 1.3. Both sides must present a node certificate.
};

struct PemFile {
  std::string name;  ///< For errors, such as "tls_key_file /etc/ouro/node.key". Empty: no file.
  std::string text;

  bool operator==(const PemFile&) const = default;
};

/// A node certificate chains to `peer_ca` and allows both server and client authentication. If
/// there are `peer_san` patterns it matches one; otherwise its chain has no certificate of
/// `client_ca`. A node certificate never identifies a user.
struct TlsMaterial {
  PemFile certificate;  ///< The leaf first, then intermediates.
  PemFile key;
  PemFile client_ca;
  PemFile peer_ca;
  std::string peer_san;  ///< See san_pattern.hpp.

  bool operator==(const TlsMaterial&) const = default;
};

/// Seconds since 1970.
struct Validity {
  std::int64_t not_before = 0;
  std::int64_t not_after = 0;
};

/// The verified certificate of the other side.
struct TlsIdentity {
  std::string user;                 ///< Its common name; empty for a node certificate.
  std::string key;                  ///< The fingerprint of its public key.
  std::int64_t not_after = 0;       ///< The earliest in its chain.
  std::vector<std::string> sans{};  ///< See HttpPeer::certificate_sans.
};

/// Immutable and thread-safe. A reload makes a new one. Sessions are never resumed, so every
/// connection's certificate is verified against the context that is current when it opens.
class TlsContext {
 public:
  /// Error invalid_argument if a file is malformed, the key does not match, the certificate is not
  /// valid now, or other nodes with the same CAs would reject it.
  static Result<std::shared_ptr<const TlsContext>> create(TlsUse use, const TlsMaterial& material);
  ~TlsContext();

  TlsUse use() const;
  /// The fingerprint of this side's key.
  const std::string& key() const;
  /// Of the certificate that expires first in this side's chain, and among the CAs that are in
  /// use (see authority_use.hpp).
  Validity certificate_validity() const;
  std::optional<Validity> ca_validity() const;
  /// Whether both accept the same certificates.
  bool has_same_trust(const TlsContext& other) const;

  // For TlsSession.

  /// The caller owns the result, which must not outlive this context.
  ssl_st* new_connection() const;
  /// After the handshake; nothing if the other side sent no certificate.
  std::optional<TlsIdentity> identity_of(ssl_st* connection) const;
  /// Verifies again the client certificate that another context accepted.
  bool accepts_client_of(ssl_st* connection) const;

 private:
  struct Impl;
  explicit TlsContext(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// Why verification failed, from SSL_get_verify_result().
std::string verification_error_text(long result);

}  // namespace ouro::net
