// Which hosts a certificate covers, and which CAs can verify it.
#pragma once

#include "net/tls/tls_context.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::net {

/// Whether a client that connects to `host`, a DNS name or an IP address, finds it among the
/// subject alternative names of the first certificate in `file`.
bool covers_host(const PemFile& file, const std::string& host);

/// Identifiers of CAs, each of 16 hexadecimal digits. A node certainly rejects the certificate of
/// another if its `trusted` and the other's `signers` have none in common.
struct PeerTrust {
  static constexpr std::size_t identifiers_max = 128;  ///< A longer list is left empty.

  /// The keys in the node's chain and of the trusted CAs that sign a part of it, and the name of
  /// each issuer whose key the node does not have.
  std::vector<std::string> signers;
  /// The key and the name of each CA in `peer_ca`.
  std::vector<std::string> trusted;
};

/// Empty if a file is malformed.
PeerTrust peer_trust_of(const TlsMaterial& material);

}  // namespace ouro::net
