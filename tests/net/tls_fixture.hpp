// A CA in memory, and TLS contexts made from it.
#pragma once

#include "net/tls/certificate_authority.hpp"
#include "net/tls/tls_context.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <memory>
#include <string>

namespace ouro::net::tls_fixture {

inline constexpr std::chrono::hours day{24};

struct TestCa {
  KeyPair root = create_authority(30 * day);

  Authority authority() const { return {{"ca.crt", root.certificate}, {"ca.key", root.key}}; }
  KeyPair node(const std::string& name, std::chrono::seconds lifetime = day) const {
    return *issue_node_certificate(authority(), name, {}, lifetime);
  }
  KeyPair client(const std::string& user) const {
    return *issue_client_certificate(authority(), user, day);
  }
  /// One CA for nodes and clients, as `ouro security` sets it up.
  TlsMaterial material(const KeyPair& pair) const {
    return {{"node.crt", pair.certificate},
            {"node.key", pair.key},
            {"client-ca.crt", root.certificate},
            {"peer-ca.crt", root.certificate},
            std::string(node_san_pattern)};
  }
};

inline std::shared_ptr<const TlsContext> context_of(TlsUse use, const TlsMaterial& material) {
  const auto context = TlsContext::create(use, material);
  INFO((context ? "" : context.error().message));
  REQUIRE(context.has_value());
  return *context;
}

}  // namespace ouro::net::tls_fixture
