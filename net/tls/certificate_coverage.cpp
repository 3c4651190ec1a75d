#include "net/tls/certificate_coverage.hpp"

#include "base/coding.hpp"
#include "base/text.hpp"
#include "net/tls/openssl.hpp"

#include <openssl/err.h>

#include <set>

namespace ouro::net {
namespace {

constexpr std::size_t ca_identifier_digits = 16;

std::string key_identifier(const X509* certificate) {
  return openssl::key_fingerprint(certificate).substr(0, ca_identifier_digits);
}

// OpenSSL hashes the canonical form, so names that verification takes as equal have one hash.
std::string name_identifier(const X509_NAME* name) {
  std::string hash;
  put_big64(hash, X509_NAME_hash_ex(name, nullptr, nullptr, nullptr));
  return to_hex(hash);
}

/// Adds the keys of those `candidates` that sign `certificate`. Returns whether there is one.
bool add_signers(X509* certificate, const openssl::Certificates& candidates,
                 std::set<std::string>& signers) {
  bool found = false;
  for (const openssl::Certificate& candidate : candidates) {
    if (X509_check_issued(candidate.get(), certificate) != X509_V_OK ||
        X509_verify(certificate, X509_get0_pubkey(candidate.get())) != 1)
      continue;
    signers.insert(key_identifier(candidate.get()));
    found = true;
  }
  ERR_clear_error();  // a signature of another key leaves an error
  return found;
}

std::vector<std::string> bounded_identifiers(const std::set<std::string>& identifiers) {
  if (identifiers.size() > PeerTrust::identifiers_max) return {};
  return {identifiers.begin(), identifiers.end()};
}

}  // namespace

bool covers_host(const PemFile& file, const std::string& host) {
  const Result<openssl::Certificates> chain = openssl::parse_certificates(file.text, file.name);
  if (!chain) return false;
  X509* const leaf = chain->front().get();
  const bool covers = X509_check_ip_asc(leaf, host.c_str(), 0) == 1 ||
                      X509_check_host(leaf, host.data(), host.size(),
                                      X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, nullptr) == 1;
  ERR_clear_error();  // a name is a malformed address
  return covers;
}

PeerTrust peer_trust_of(const TlsMaterial& material) {
  const auto chain =
      openssl::parse_certificates(material.certificate.text, material.certificate.name);
  const auto anchors = openssl::parse_certificates(material.peer_ca.text, material.peer_ca.name);
  if (!chain || !anchors) return {};
  std::set<std::string> signers, trusted;
  for (const openssl::Certificate& each : *chain) {
    signers.insert(key_identifier(each.get()));
    if (!add_signers(each.get(), *chain, signers) && !add_signers(each.get(), *anchors, signers))
      signers.insert(name_identifier(X509_get_issuer_name(each.get())));
  }
  for (const openssl::Certificate& each : *anchors) {
    trusted.insert(key_identifier(each.get()));
    trusted.insert(name_identifier(X509_get_subject_name(each.get())));
  }
  return {bounded_identifiers(signers), bounded_identifiers(trusted)};
}

}  // namespace ouro::net
