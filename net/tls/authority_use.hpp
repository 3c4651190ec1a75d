// Finds the trusted CAs whose expiry matters. Shared bundles often hold retired ones.
#pragma once

#include "net/tls/openssl.hpp"
#include "net/tls/tls_context.hpp"

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

namespace ouro::net {

/// For the sources of net/tls only. Times are seconds since 1970. Certificates with the same key
/// count as one CA, which is valid as long as the last of them.
class AuthorityUse {
 public:
  /// A CA of a client counts as in use for this long after a handshake.
  static constexpr std::int64_t client_use_seconds = 24 * 3600;

  /// `trusted` outlives this. The CAs that sign `own_chain` are always in use.
  AuthorityUse(const openssl::Certificates& trusted, const openssl::Certificates& own_chain);

  /// A client's certificate was verified up to `anchor`. Thread-safe.
  void note_client(const X509* anchor, std::int64_t now);

  /// Of the CA in use that expires first; if none is in use, of the one that expires last. Nothing
  /// if no CA is trusted. Thread-safe.
  std::optional<Validity> validity(std::int64_t now) const;

 private:
  const openssl::Certificates& trusted_;
  std::vector<Validity> validities_;                   // by index in trusted_
  std::vector<std::atomic<std::int64_t>> used_until_;  // likewise
};

}  // namespace ouro::net
