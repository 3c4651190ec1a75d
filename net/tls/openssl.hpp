// Ownership and small helpers for OpenSSL objects. For the sources of net/tls only.
#pragma once

#include "base/result.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::net::openssl {

template <auto Free>
struct Deleter {
  template <class Object>
  void operator()(Object* object) const {
    Free(object);
  }
};
using Bio = std::unique_ptr<BIO, Deleter<BIO_free>>;
using Certificate = std::unique_ptr<X509, Deleter<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, Deleter<EVP_PKEY_free>>;
using Certificates = std::vector<Certificate>;

/// The reason of this thread's oldest OpenSSL error. Empties the error queue.
std::string take_error();

/// Every certificate of a PEM text, at least one. `what` names the text in errors.
Result<Certificates> parse_certificates(std::string_view pem, const std::string& what);
/// An unencrypted private key. Errors never quote the text.
Result<Key> parse_key(std::string_view pem, const std::string& what);

std::string to_pem(const X509* certificate);
std::string to_pem(const EVP_PKEY* private_key);

/// SHA-256 of the DER-encoded SubjectPublicKeyInfo, as 64 hexadecimal digits.
std::string key_fingerprint(const X509* certificate);
/// Empty unless the subject has exactly one common name, without control characters.
std::string common_name(const X509* certificate);
/// Seconds since 1970; 0 if the time is malformed.
std::int64_t unix_seconds(const ASN1_TIME* time);

}  // namespace ouro::net::openssl
