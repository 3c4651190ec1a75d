#include "net/tls/tls_context.hpp"

#include "base/check.hpp"
#include "net/tls/authority_use.hpp"
#include "net/tls/openssl.hpp"
#include "net/tls/san_pattern.hpp"
#include "runtime/time_text.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <ctime>
#include <limits>
#include <utility>

namespace ouro::net {
namespace {

using CertificateStack = STACK_OF(X509);
using VerifyContext = std::unique_ptr<X509_STORE_CTX, openssl::Deleter<X509_STORE_CTX_free>>;

constexpr const char* tls12_ciphers = "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20";
constexpr const char* tls13_ciphers =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr long certificate_chain_bytes_max = 64 << 10;
constexpr int security_level = 2;  // 112 bits: RSA keys of 2048 bits or more, no SHA-1

Error bad_material(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

Validity validity_of(const X509* certificate) {
  return {openssl::unix_seconds(X509_get0_notBefore(certificate)),
          openssl::unix_seconds(X509_get0_notAfter(certificate))};
}

Validity first_to_expire(const openssl::Certificates& certificates) {
  Validity first{0, std::numeric_limits<std::int64_t>::max()};
  for (const openssl::Certificate& certificate : certificates)
    if (const Validity each = validity_of(certificate.get()); each.not_after < first.not_after)
      first = each;
  return first;
}

struct San {
  SanType type;
  std::string text;
};

std::vector<San> sans_of(const X509* certificate) {
  const std::unique_ptr<GENERAL_NAMES, openssl::Deleter<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<San> sans;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_DNS && name->type != GEN_URI) continue;
    std::string text(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.ia5)),
                     static_cast<std::size_t>(ASN1_STRING_length(name->d.ia5)));
    sans.push_back({name->type == GEN_DNS ? SanType::dns : SanType::uri, std::move(text)});
  }
  return sans;
}

bool has_matching_san(const X509* certificate, const std::string& patterns) {
  return std::ranges::any_of(sans_of(certificate), [&patterns](const San& san) {
    return san_matches(patterns, san.type, san.text);
  });
}

/// None if they exceed the bound, because a part of them could name another user than all do.
std::vector<std::string> client_sans(const X509* certificate) {
  constexpr std::size_t client_sans_bytes_max = 4096;
  std::vector<std::string> names;
  std::size_t bytes = 0;
  for (San& san : sans_of(certificate)) {
    for (char& c : san.text)
      if (san.type == SanType::dns && c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    bytes += names.emplace_back((san.type == SanType::dns ? "DNS:" : "URI:") + san.text).size();
    if (bytes > client_sans_bytes_max) return {};
  }
  return names;
}

// Compares keys, because a CA may have several certificates.
bool passes_through(const CertificateStack* chain, const openssl::Certificates& authorities) {
  for (int i = 0; i < sk_X509_num(chain); ++i)
    for (const openssl::Certificate& authority : authorities)
      if (EVP_PKEY_eq(X509_get0_pubkey(sk_X509_value(chain, i)),
                      X509_get0_pubkey(authority.get())) == 1)
        return true;
  ERR_clear_error();  // keys of different types leave an error
  return false;
}

bool has_key_of_root(const X509* certificate, const openssl::Certificates& authorities) {
  const bool found = std::ranges::any_of(authorities, [certificate](const auto& authority) {
    return X509_self_signed(authority.get(), 0) == 1 &&
           EVP_PKEY_eq(X509_get0_pubkey(certificate), X509_get0_pubkey(authority.get())) == 1;
  });
  ERR_clear_error();  // keys of different types leave an error
  return found;
}

int select_http1(SSL* /*connection*/, const unsigned char** chosen, unsigned char* chosen_size,
                 const unsigned char* offered, unsigned offered_size, void* /*user*/) {
  for (unsigned at = 0; at < offered_size && offered[at] < offered_size - at;
       at += 1U + offered[at]) {
    const unsigned char* const name = offered + at + 1;
    if (std::string_view(reinterpret_cast<const char*>(name), offered[at]) != "http/1.1") continue;
    *chosen = name;
    *chosen_size = offered[at];
    return SSL_TLSEXT_ERR_OK;
  }
  return SSL_TLSEXT_ERR_NOACK;
}

Status parse_authorities(const PemFile& file, openssl::Certificates& into) {
  if (file.name.empty()) return {};
  Result<openssl::Certificates> parsed = openssl::parse_certificates(file.text, file.name);
  if (!parsed) return parsed.error();
  into = *std::move(parsed);
  return {};
}

Status check_valid_now(const Validity& validity, const std::string& what) {
  const auto date = [](std::int64_t seconds) {
    return http_date(static_cast<WallTime>(std::max<std::int64_t>(seconds, 0)) * 1'000'000);
  };
  const std::int64_t now = std::time(nullptr);
  if (now > validity.not_after)
    return bad_material(what + " expired on " + date(validity.not_after) + ": renew it");
  if (now < validity.not_before)
    return bad_material(what + " is not valid before " + date(validity.not_before) +
                        ": check this machine's clock");
  return {};
}

}  // namespace

struct TlsContext::Impl {
  const openssl::Certificates& trusted() const {
    return use == TlsUse::peer ? peer_cas : client_cas;
  }

  bool is_node(const CertificateStack* verified) const {
    X509* const leaf = sk_X509_value(verified, 0);
    if (use == TlsUse::peer && (X509_check_purpose(leaf, X509_PURPOSE_SSL_SERVER, 0) != 1 ||
                                X509_check_purpose(leaf, X509_PURPOSE_SSL_CLIENT, 0) != 1))
      return false;
    if (!peer_san.empty()) return has_matching_san(leaf, peer_san);
    return use == TlsUse::peer ? !passes_through(verified, client_cas)
                               : passes_through(verified, peer_cas);
  }

  static int verify(X509_STORE_CTX* store, void* user) {
    const Impl& self = *static_cast<const Impl*>(user);
    if (X509_verify_cert(store) != 1) return 0;
    if (self.use == TlsUse::http) {  // every node reports the CA of its own node certificate
      const CertificateStack* const chain = X509_STORE_CTX_get0_chain(store);
      self.authorities->note_client(sk_X509_value(chain, sk_X509_num(chain) - 1),
                                    std::time(nullptr));
    }
    if (self.use == TlsUse::http || self.is_node(X509_STORE_CTX_get0_chain(store))) return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return 0;
  }

  /// The same verification outside a handshake. Returns X509_V_OK or the error.
  int verify_client(X509* leaf, CertificateStack* intermediates) {
    const VerifyContext store(X509_STORE_CTX_new());
    check(store && X509_STORE_CTX_init(store.get(), SSL_CTX_get_cert_store(context.get()), leaf,
                                       intermediates) == 1);
    X509_STORE_CTX_set_default(store.get(), "ssl_client");
    const bool accepted = verify(store.get(), this) == 1;
    ERR_clear_error();
    if (accepted) return X509_V_OK;
    return std::max(X509_STORE_CTX_get_error(store.get()), X509_V_ERR_UNSPECIFIED);
  }

  void set_protocol() const {
    SSL_CTX* const raw = context.get();
    SSL_CTX_set_security_level(raw, std::max(SSL_CTX_get_security_level(raw), security_level));
    SSL_CTX_set_min_proto_version(raw, use == TlsUse::peer ? TLS1_3_VERSION : TLS1_2_VERSION);
    check(SSL_CTX_set_cipher_list(raw, tls12_ciphers) == 1 &&
          SSL_CTX_set_ciphersuites(raw, tls13_ciphers) == 1);
    SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                                 SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(raw, 0);
    SSL_CTX_set_mode(raw, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_max_cert_list(raw, certificate_chain_bytes_max);
    if (use == TlsUse::http) SSL_CTX_set_alpn_select_cb(raw, select_http1, nullptr);
  }

  void set_trust() {
    if (trusted().empty()) return;
    SSL_CTX* const raw = context.get();
    X509_STORE* const store = SSL_CTX_get_cert_store(raw);
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);  // an intermediate may be the anchor
    for (const openssl::Certificate& authority : trusted()) {
      X509_STORE_add_cert(store, authority.get());
      // Browsers then offer only certificates of these CAs.
      if (use == TlsUse::http) SSL_CTX_add_client_CA(raw, authority.get());
    }
    SSL_CTX_set_verify(
        raw, SSL_VERIFY_PEER | (use == TlsUse::peer ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
        nullptr);
    SSL_CTX_set_cert_verify_callback(raw, verify, this);
  }

  Status set_identity(const TlsMaterial& material) {
    const std::string& name = material.certificate.name;
    auto chain = openssl::parse_certificates(material.certificate.text, name);
    if (!chain) return chain.error();
    const auto private_key = openssl::parse_key(material.key.text, material.key.name);
    if (!private_key) return private_key.error();
    X509* const leaf = chain->front().get();
    if (X509_check_private_key(leaf, private_key->get()) != 1) {
      ERR_clear_error();
      return bad_material(material.key.name + " is not the key of " + name);
    }
    if (Status valid = check_valid_now(validity_of(leaf), name); !valid) return valid;
    SSL_CTX* const raw = context.get();
    bool used = SSL_CTX_use_certificate(raw, leaf) == 1 &&
                SSL_CTX_use_PrivateKey(raw, private_key->get()) == 1;
    for (std::size_t i = 1; used && i < chain->size(); ++i)
      used = SSL_CTX_ctrl(raw, SSL_CTRL_CHAIN_CERT, 1, (*chain)[i].get()) == 1;
    if (!used) return bad_material("cannot use " + name + ": " + openssl::take_error());
    if (X509_check_purpose(leaf, X509_PURPOSE_SSL_SERVER, 0) != 1)
      return bad_material(name + " does not allow server authentication (extended key usage)");
    key = openssl::key_fingerprint(leaf);
    // Verification ends at a trusted root, so a cross-signed or older copy of it may expire.
    const auto root = std::find_if(chain->begin() + 1, chain->end(), [this](const auto& each) {
      return has_key_of_root(each.get(), client_cas) || has_key_of_root(each.get(), peer_cas);
    });
    chain->erase(root, chain->end());
    validity = first_to_expire(*chain);
    authorities = std::make_unique<AuthorityUse>(trusted(), *chain);
    return {};
  }

  Status check_own_node_certificate(const TlsMaterial& material) {
    CertificateStack* intermediates = nullptr;
    SSL_CTX_ctrl(context.get(), SSL_CTRL_GET_CHAIN_CERTS, 0, &intermediates);
    const int result = verify_client(SSL_CTX_get0_certificate(context.get()), intermediates);
    if (result == X509_V_OK) return {};
    std::string why = verification_error_text(result);
    if (result == X509_V_ERR_INVALID_PURPOSE)
      why = "it must allow both server and client authentication (extended key usage)";
    if (result == X509_V_ERR_CERT_REJECTED)
      why = peer_san.empty() ? "its CA also issues client certificates: set peer_san, or use a "
                               "dedicated CA for nodes"
                             : "none of its DNS or URI names matches peer_san " + peer_san;
    return bad_material(material.certificate.name + " is not a node certificate under " +
                        material.peer_ca.name + ": " + why);
  }

  TlsUse use = TlsUse::http;
  std::unique_ptr<SSL_CTX, openssl::Deleter<SSL_CTX_free>> context;
  openssl::Certificates client_cas, peer_cas;
  std::string peer_san;
  std::string trust;  // all that decides which certificates are accepted
  std::string key;
  Validity validity;
  std::unique_ptr<AuthorityUse> authorities;
};

Result<std::shared_ptr<const TlsContext>> TlsContext::create(TlsUse use,
                                                             const TlsMaterial& material) {
  auto impl = std::make_unique<Impl>();
  impl->use = use;
  impl->peer_san = material.peer_san;
  impl->trust = material.client_ca.text + '\0' + material.peer_ca.text + '\0' + material.peer_san;
  impl->context.reset(SSL_CTX_new(TLS_method()));
  if (!impl->context) return Error{ErrorCode::io, "cannot set up TLS: " + openssl::take_error()};
  Status status = parse_authorities(material.client_ca, impl->client_cas);
  if (status) status = parse_authorities(material.peer_ca, impl->peer_cas);
  if (!status) return status.error();
  if (use == TlsUse::peer && impl->peer_cas.empty())
    return bad_material("TLS between nodes needs a CA: set peer_ca_file");
  impl->set_protocol();
  impl->set_trust();
  status = impl->set_identity(material);
  if (status && use == TlsUse::peer) status = impl->check_own_node_certificate(material);
  if (!status) return status.error();
  return std::shared_ptr<const TlsContext>(new TlsContext(std::move(impl)));
}

TlsContext::TlsContext(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
TlsContext::~TlsContext() = default;

TlsUse TlsContext::use() const { return impl_->use; }

const std::string& TlsContext::key() const { return impl_->key; }

Validity TlsContext::certificate_validity() const { return impl_->validity; }

std::optional<Validity> TlsContext::ca_validity() const {
  return impl_->authorities->validity(std::time(nullptr));
}

bool TlsContext::has_same_trust(const TlsContext& other) const {
  return impl_->trust == other.impl_->trust;
}

ssl_st* TlsContext::new_connection() const { return SSL_new(impl_->context.get()); }

std::optional<TlsIdentity> TlsContext::identity_of(ssl_st* connection) const {
  const CertificateStack* const chain = SSL_get0_verified_chain(connection);
  if (sk_X509_num(chain) <= 0) return std::nullopt;
  const X509* const leaf = sk_X509_value(chain, 0);
  TlsIdentity identity;
  if (!impl_->is_node(chain)) {
    identity.user = openssl::common_name(leaf);
    identity.sans = client_sans(leaf);
  }
  identity.key = openssl::key_fingerprint(leaf);
  identity.not_after = std::numeric_limits<std::int64_t>::max();
  for (int i = 0; i < sk_X509_num(chain); ++i)
    identity.not_after =
        std::min(identity.not_after, validity_of(sk_X509_value(chain, i)).not_after);
  return identity;
}

bool TlsContext::accepts_client_of(ssl_st* connection) const {
  X509* const leaf = SSL_get0_peer_certificate(connection);
  return leaf != nullptr &&
         impl_->verify_client(leaf, SSL_get_peer_cert_chain(connection)) == X509_V_OK;
}

std::string verification_error_text(long result) {
  if (result == X509_V_ERR_CERT_REJECTED) return "it is not a node certificate";
  return X509_verify_cert_error_string(result);
}

}  // namespace ouro::net
