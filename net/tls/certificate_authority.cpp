#include "net/tls/certificate_authority.hpp"

#include "base/check.hpp"
#include "net/tls/openssl.hpp"

#include <arpa/inet.h>
#include <openssl/err.h>

#include <algorithm>
#include <utility>

namespace ouro::net {
namespace {

constexpr long backdating_seconds = 3600;
constexpr int serial_bits = 127;

struct Extension {
  int id;
  std::string value;  // in the syntax of x509v3_config(5)
};

struct Draft {
  openssl::Key key;
  openssl::Certificate certificate;
};

bool consists_of(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::ranges::all_of(text, [punctuation](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           punctuation.contains(c);
  });
}

Status check_subject_name(const std::string& name) {
  if (name.size() <= 64 && consists_of(name, "._@-") && name[0] != '.' && name[0] != '-') return {};
  return Error{ErrorCode::invalid_argument,
               "invalid name \"" + name.substr(0, 80) +
                   "\": use 1 to 64 letters, digits and . _ @ -, and do not begin with . or -"};
}

Result<std::string> san_of_host(const std::string& host) {
  in6_addr address{};
  if (::inet_pton(AF_INET, host.c_str(), &address) == 1 ||
      ::inet_pton(AF_INET6, host.c_str(), &address) == 1)
    return "IP:" + host;
  const std::string_view name = std::string_view(host).substr(host.starts_with("*.") ? 2 : 0);
  if (host.size() <= 253 && consists_of(name, "._-")) return "DNS:" + host;
  return Error{ErrorCode::invalid_argument,
               "invalid host \"" + host.substr(0, 80) +
                   "\": give a DNS name or an IP address, without port"};
}

void set_common_name(X509* certificate, const std::string& name) {
  check(X509_NAME_add_entry_by_NID(
            X509_get_subject_name(certificate), NID_commonName, MBSTRING_UTF8,
            reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0) == 1);
}

Draft new_draft(std::chrono::seconds lifetime) {
  Draft draft{openssl::Key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")),
              openssl::Certificate(X509_new())};
  X509* const made = draft.certificate.get();
  const std::unique_ptr<BIGNUM, openssl::Deleter<BN_free>> serial(BN_new());
  check(draft.key && made != nullptr && serial &&
        BN_rand(serial.get(), serial_bits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
        BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) != nullptr &&
        X509_set_version(made, X509_VERSION_3) == 1 &&
        X509_gmtime_adj(X509_getm_notBefore(made), -backdating_seconds) != nullptr &&
        X509_gmtime_adj(X509_getm_notAfter(made), lifetime.count()) != nullptr &&
        X509_set_pubkey(made, draft.key.get()) == 1);
  return draft;
}

// Strict verifiers, such as Python 3.13, require both key identifiers.
Result<KeyPair> sign(const Draft& draft, X509* issuer, EVP_PKEY* issuer_key,
                     std::vector<Extension> extensions) {
  X509* const made = draft.certificate.get();
  extensions.push_back({NID_subject_key_identifier, "hash"});
  extensions.push_back({NID_authority_key_identifier, "keyid,issuer"});
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  bool complete = X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1;
  for (const Extension& extension : extensions) {
    const std::unique_ptr<X509_EXTENSION, openssl::Deleter<X509_EXTENSION_free>> encoded(
        X509V3_EXT_conf_nid(nullptr, &context, extension.id, extension.value.c_str()));
    complete = complete && encoded && X509_add_ext(made, encoded.get(), -1) == 1;
  }
  if (!complete || X509_sign(made, issuer_key, nullptr) <= 0)
    return Error{ErrorCode::invalid_argument,
                 "cannot sign the certificate: " + openssl::take_error()};
  return KeyPair{openssl::to_pem(made), openssl::to_pem(draft.key.get())};
}

Result<KeyPair> issue_leaf(const Authority& authority, const std::string& name,
                           std::chrono::seconds lifetime, std::vector<Extension> extensions) {
  if (const Status named = check_subject_name(name); !named) return named.error();
  const auto issuers =
      openssl::parse_certificates(authority.certificate.text, authority.certificate.name);
  if (!issuers) return issuers.error();
  const auto key = openssl::parse_key(authority.key.text, authority.key.name);
  if (!key) return key.error();
  const auto found = std::ranges::find_if(*issuers, [&key](const openssl::Certificate& each) {
    return X509_check_private_key(each.get(), key->get()) == 1 && X509_check_ca(each.get()) != 0;
  });
  ERR_clear_error();
  if (found == issuers->end())
    return Error{ErrorCode::invalid_argument,
                 authority.certificate.name + " has no CA certificate for " + authority.key.name};
  const ASN1_TIME* const issuer_end = X509_get0_notAfter(found->get());
  if (X509_cmp_current_time(issuer_end) <= 0)
    return Error{ErrorCode::invalid_argument,
                 authority.certificate.name + " has expired: create a new CA"};

  const Draft draft = new_draft(lifetime);
  set_common_name(draft.certificate.get(), name);
  if (ASN1_TIME_compare(X509_get0_notAfter(draft.certificate.get()), issuer_end) > 0)
    check(X509_set1_notAfter(draft.certificate.get(), issuer_end) == 1);
  extensions.push_back({NID_basic_constraints, "critical,CA:FALSE"});
  extensions.push_back({NID_key_usage, "critical,digitalSignature"});
  return sign(draft, found->get(), key->get(), std::move(extensions));
}

}  // namespace

KeyPair create_authority(std::chrono::seconds lifetime) {
  const Draft draft = new_draft(lifetime);
  X509* const made = draft.certificate.get();
  // Two CAs in one file need different names.
  set_common_name(made, "Ouro CA " + openssl::key_fingerprint(made).substr(0, 16));
  Result<KeyPair> pair = sign(draft, made, draft.key.get(),
                              {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                               {NID_key_usage, "critical,keyCertSign,cRLSign"}});
  check(pair.has_value());
  return *std::move(pair);
}

Result<KeyPair> issue_node_certificate(const Authority& authority, const std::string& name,
                                       const std::vector<std::string>& hosts,
                                       std::chrono::seconds lifetime) {
  std::vector<std::string> all = hosts;
  all.insert(all.end(), {"localhost", "127.0.0.1", "::1"});
  std::string names = "URI:ouro://node/" + name;
  for (auto host = all.begin(); host != all.end(); ++host) {
    const Result<std::string> san = san_of_host(*host);
    if (!san) return san.error();
    if (std::find(all.begin(), host, *host) == host) names.append(",").append(*san);
  }
  return issue_leaf(authority, name, lifetime,
                    {{NID_ext_key_usage, "serverAuth,clientAuth"}, {NID_subject_alt_name, names}});
}

Result<KeyPair> issue_client_certificate(const Authority& authority, const std::string& user,
                                         std::chrono::seconds lifetime) {
  return issue_leaf(authority, user, lifetime, {{NID_ext_key_usage, "clientAuth"}});
}

Result<std::string> leaf_key_fingerprint(const PemFile& file) {
  const Result<openssl::Certificates> chain = openssl::parse_certificates(file.text, file.name);
  if (!chain) return chain.error();
  if ((X509_get_extension_flags(chain->front().get()) & EXFLAG_CA) != 0)
    return Error{ErrorCode::invalid_argument,
                 file.name + " is the certificate of a CA: remove it from client_ca_file instead"};
  for (std::size_t i = 1; i < chain->size(); ++i)
    if (X509_check_ca((*chain)[i].get()) == 0)
      return Error{ErrorCode::invalid_argument,
                   file.name + " has several client certificates: revoke one at a time"};
  return openssl::key_fingerprint(chain->front().get());
}

}  // namespace ouro::net
