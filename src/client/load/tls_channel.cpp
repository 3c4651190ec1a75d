#include "client/load/tls_channel.hpp"

#include "base/check.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <vector>

namespace ouro::client {
namespace {

std::string last_tls_error() {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

Error unusable_file(const std::string& what, const std::string& path) {
  return {ErrorCode::invalid_argument,
          "cannot use the " + what + " " + path + ": " + last_tls_error()};
}

}  // namespace

Result<TlsClientContext> make_tls_client_context(const Credentials& credentials,
                                                 std::string_view alpn) {
  TlsClientContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* const raw = context.get();
  check(raw != nullptr);
  SSL_CTX_ctrl(raw, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, nullptr);
  SSL_CTX_set_verify(raw, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_default_passwd_cb(raw, [](char*, int, int, void*) { return 0; });  // never prompt
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(raw), X509_V_FLAG_PARTIAL_CHAIN);
  if (!alpn.empty()) {
    std::vector<unsigned char> list{static_cast<unsigned char>(alpn.size())};
    list.insert(list.end(), alpn.begin(), alpn.end());
    check(SSL_CTX_set_alpn_protos(raw, list.data(), static_cast<unsigned>(list.size())) == 0);
  }
  const int trusts = credentials.ca_file.empty()
                         ? SSL_CTX_set_default_verify_paths(raw)
                         : SSL_CTX_load_verify_file(raw, credentials.ca_file.c_str());
  if (trusts != 1) return unusable_file("CA file", credentials.ca_file);
  if (credentials.cert_file.empty()) return context;
  if (SSL_CTX_use_certificate_chain_file(raw, credentials.cert_file.c_str()) != 1)
    return unusable_file("client certificate", credentials.cert_file);
  const std::string& key =
      credentials.key_file.empty() ? credentials.cert_file : credentials.key_file;
  if (SSL_CTX_use_PrivateKey_file(raw, key.c_str(), SSL_FILETYPE_PEM) != 1)
    return unusable_file("client key", key);
  return context;
}

TlsChannel::TlsChannel(const TlsClientContext& context, const std::string& host)
    : ssl_(SSL_new(context.get()), SSL_free) {
  check(ssl_ != nullptr);
  SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_connect_state(ssl_.get());
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str()) == 1) return;
  check(SSL_set1_host(ssl_.get(), host.c_str()) == 1);
  std::string name = host;
  SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
}

void TlsChannel::feed(std::string_view received) {
  ERR_clear_error();
  if (!received.empty())
    BIO_write(SSL_get_rbio(ssl_.get()), received.data(), static_cast<int>(received.size()));
}

Result<bool> TlsChannel::handshake(std::string_view received) {
  feed(received);
  const int result = SSL_do_handshake(ssl_.get());
  if (result == 1) return true;
  if (SSL_get_error(ssl_.get(), result) == SSL_ERROR_WANT_READ) return false;
  if (const long verdict = SSL_get_verify_result(ssl_.get()); verdict != X509_V_OK)
    return Error{ErrorCode::untrusted, std::string("cannot verify the server's certificate: ") +
                                           X509_verify_cert_error_string(verdict)};
  return Error{ErrorCode::unreachable, "the TLS handshake failed: " + last_tls_error()};
}

bool TlsChannel::decrypt(std::string_view received, std::string& plaintext) {
  feed(received);
  std::array<char, 16384> record;
  do {
    const int count = SSL_read(ssl_.get(), record.data(), static_cast<int>(record.size()));
    if (count <= 0) return SSL_get_error(ssl_.get(), count) == SSL_ERROR_WANT_READ;
    plaintext.append(record.data(), static_cast<std::size_t>(count));
  } while (BIO_ctrl_pending(SSL_get_rbio(ssl_.get())) > 0 || SSL_has_pending(ssl_.get()) == 1);
  return true;
}

bool TlsChannel::encrypt(std::string_view plaintext) {
  return plaintext.empty() ||
         SSL_write(ssl_.get(), plaintext.data(), static_cast<int>(plaintext.size())) > 0;
}

std::string TlsChannel::take_output() {
  BIO* const output = SSL_get_wbio(ssl_.get());
  std::string bytes(BIO_ctrl_pending(output), '\0');
  if (!bytes.empty()) BIO_read(output, bytes.data(), static_cast<int>(bytes.size()));
  return bytes;
}

}  // namespace ouro::client
