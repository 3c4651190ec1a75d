// A minimal certificate authority: ECDSA P-256 certificates for nodes and clients.
#pragma once

#include "base/result.hpp"
#include "net/tls/tls_context.hpp"

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::net {

/// Matches the node certificates that issue_node_certificate() makes, and no client certificate.
inline constexpr std::string_view node_san_pattern = "ouro://node/*";

/// A certificate and its new private key, as PEM.
struct KeyPair {
  std::string certificate;
  std::string key;
};

struct Authority {
  PemFile certificate;  ///< Of several certificates, the one that matches the key signs.
  PemFile key;
};

// Certificates are valid from an hour ago, to allow for clock skew, and never outlive their CA.
// Names have 1 to 64 of the characters A-Z, a-z, 0-9, ".", "_", "@" and "-", and begin with neither
// "." nor "-". Errors: invalid_argument.

KeyPair create_authority(std::chrono::seconds lifetime);

/// For HTTPS and for TLS between nodes. It covers `hosts` (DNS names and IP addresses), localhost,
/// 127.0.0.1 and ::1.
Result<KeyPair> issue_node_certificate(const Authority& authority, const std::string& name,
                                       const std::vector<std::string>& hosts,
                                       std::chrono::seconds lifetime);

/// For client authentication only; `user` is its common name.
Result<KeyPair> issue_client_certificate(const Authority& authority, const std::string& user,
                                         std::chrono::seconds lifetime);

/// The fingerprint of the key of the first certificate in `file`, which must not be a CA's.
Result<std::string> leaf_key_fingerprint(const PemFile& file);

}  // namespace ouro::net
