#include "net/tls/openssl.hpp"

#include "base/check.hpp"
#include "base/sha256.hpp"
#include "base/text.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <ctime>

namespace ouro::net::openssl {
namespace {

Bio reader_of(std::string_view text) {
  Bio bio(BIO_new_mem_buf(text.empty() ? "" : text.data(), static_cast<int>(text.size())));
  check(bio != nullptr);
  return bio;
}

std::string contents_of(BIO* bio) {
  BUF_MEM* memory = nullptr;
  BIO_ctrl(bio, BIO_C_GET_BUF_MEM_PTR, 0, &memory);
  return {memory->data, memory->length};
}

// Without this callback OpenSSL would prompt for a passphrase on the terminal.
// NOLINTNEXTLINE(readability-non-const-parameter): OpenSSL defines the signature.
int no_passphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*user*/) { return -1; }

}  // namespace

std::string take_error() {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

Result<Certificates> parse_certificates(std::string_view pem, const std::string& what) {
  ERR_clear_error();
  const Bio bio = reader_of(pem);
  Certificates all;
  while (X509* const next = PEM_read_bio_X509(bio.get(), nullptr, no_passphrase, nullptr))
    all.emplace_back(next);
  const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string reason = take_error();
  if (!at_end)
    return Error{ErrorCode::invalid_argument, what + " has a malformed certificate: " + reason};
  if (all.empty()) return Error{ErrorCode::invalid_argument, what + " has no PEM certificate"};
  return all;
}

Result<Key> parse_key(std::string_view pem, const std::string& what) {
  const Bio bio = reader_of(pem);
  Key key(PEM_read_bio_PrivateKey(bio.get(), nullptr, no_passphrase, nullptr));
  ERR_clear_error();
  if (!key) return Error{ErrorCode::invalid_argument, what + " has no unencrypted PEM private key"};
  return key;
}

std::string to_pem(const X509* certificate) {
  const Bio bio(BIO_new(BIO_s_mem()));
  check(bio && PEM_write_bio_X509(bio.get(), certificate) == 1);
  return contents_of(bio.get());
}

std::string to_pem(const EVP_PKEY* private_key) {
  const Bio bio(BIO_new(BIO_s_secmem()));
  check(bio && PEM_write_bio_PrivateKey(bio.get(), private_key, nullptr, nullptr, 0, nullptr,
                                        nullptr) == 1);
  return contents_of(bio.get());
}

std::string key_fingerprint(const X509* certificate) {
  unsigned char* der = nullptr;
  const int size = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der);
  check(size > 0);
  const Sha256Digest digest =
      sha256({reinterpret_cast<const char*>(der), static_cast<std::size_t>(size)});
  OPENSSL_free(der);
  return to_hex(view_of(digest));
}

std::string common_name(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) {
    ERR_clear_error();
    return {};
  }
  std::string name(text, text + size);
  OPENSSL_free(text);
  if (std::ranges::any_of(name, [](unsigned char c) { return c < 0x20 || c == 0x7f; }))
    name.clear();
  return name;
}

std::int64_t unix_seconds(const ASN1_TIME* time) {
  std::tm fields{};
  return ASN1_TIME_to_tm(time, &fields) == 1 ? ::timegm(&fields) : 0;
}

}  // namespace ouro::net::openssl
