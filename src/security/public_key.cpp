#include "security/public_key.hpp"

#include "base/check.hpp"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <string>

namespace ouro::security {
namespace {

struct Algorithm {
  std::string_view name;
  std::string_view key_type;
  const char* digest;
  std::size_t coordinate_bytes = 0;  ///< Of ECDSA.
};

constexpr std::array<Algorithm, 10> algorithms{{{"RS256", "RSA", "SHA256"},
                                                {"RS384", "RSA", "SHA384"},
                                                {"RS512", "RSA", "SHA512"},
                                                {"PS256", "RSA", "SHA256"},
                                                {"PS384", "RSA", "SHA384"},
                                                {"PS512", "RSA", "SHA512"},
                                                {"ES256", "P-256", "SHA256", 32},
                                                {"ES384", "P-384", "SHA384", 48},
                                                {"ES512", "P-521", "SHA512", 66},
                                                {"EdDSA", "Ed25519", nullptr}}};

constexpr int modulus_bits_min = 2048, modulus_bits_max = 8192, exponent_bits_max = 32;

template <class Object>
using Owned = std::unique_ptr<Object, void (*)(Object*)>;

const Algorithm* algorithm_named(std::string_view name) {
  const auto* const found = std::ranges::find(algorithms, name, &Algorithm::name);
  return found != algorithms.end() ? found : nullptr;
}

const unsigned char* octets(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

Owned<BIGNUM> big_number(std::string_view bytes) {
  Owned<BIGNUM> number(BN_bin2bn(octets(bytes), static_cast<int>(bytes.size()), nullptr), BN_free);
  check(number != nullptr);
  return number;
}

Owned<OSSL_PARAM_BLD> new_parameters() {
  Owned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  check(builder != nullptr);
  return builder;
}

/// Null if the parameters are not a key, such as a point that is not on its curve.
EVP_PKEY* key_from(const char* type, OSSL_PARAM_BLD* builder) {
  const Owned<OSSL_PARAM> parameters(OSSL_PARAM_BLD_to_param(builder), OSSL_PARAM_free);
  const Owned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr),
                                    EVP_PKEY_CTX_free);
  EVP_PKEY* key = nullptr;
  if (parameters && context && EVP_PKEY_fromdata_init(context.get()) == 1)
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get());
  return key;
}

/// A JWS holds the two numbers of an ECDSA signature side by side, and OpenSSL takes DER.
std::string ecdsa_der(std::string_view signature) {
  const std::size_t half = signature.size() / 2;
  const Owned<ECDSA_SIG> pair(ECDSA_SIG_new(), ECDSA_SIG_free);
  check(pair && ECDSA_SIG_set0(pair.get(), big_number(signature.substr(0, half)).release(),
                               big_number(signature.substr(half)).release()) == 1);
  const int size = i2d_ECDSA_SIG(pair.get(), nullptr);
  check(size > 0);
  std::string der(static_cast<std::size_t>(size), '\0');
  auto* out = reinterpret_cast<unsigned char*>(der.data());
  i2d_ECDSA_SIG(pair.get(), &out);
  return der;
}

}  // namespace

bool is_signature_algorithm(std::string_view algorithm) {
  return algorithm_named(algorithm) != nullptr;
}

Result<PublicKey> PublicKey::adopt(std::string_view type, evp_pkey_st* key) {
  ERR_clear_error();
  if (key == nullptr)
    return Error{ErrorCode::invalid_argument, "it is not a valid " + std::string(type) + " key"};
  PublicKey made;
  made.type_ = type;
  made.key_.reset(key, EVP_PKEY_free);
  return made;
}

Result<PublicKey> PublicKey::rsa(std::string_view modulus, std::string_view exponent) {
  const Owned<BIGNUM> n = big_number(modulus), e = big_number(exponent);
  if (BN_num_bits(n.get()) < modulus_bits_min || BN_num_bits(n.get()) > modulus_bits_max)
    return Error{ErrorCode::invalid_argument, "an RSA key must have 2048 to 8192 bits"};
  if (BN_is_odd(e.get()) == 0 || BN_is_one(e.get()) == 1 ||
      BN_num_bits(e.get()) > exponent_bits_max)
    return Error{ErrorCode::invalid_argument, "an RSA exponent must be odd, from 3 to 2^32"};
  const Owned<OSSL_PARAM_BLD> builder = new_parameters();
  check(OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) == 1);
  return adopt("RSA", key_from("RSA", builder.get()));
}

Result<PublicKey> PublicKey::elliptic(std::string_view curve, std::string_view x,
                                      std::string_view y) {
  const auto* const algorithm = std::ranges::find(algorithms, curve, &Algorithm::key_type);
  if (algorithm == algorithms.end() || algorithm->coordinate_bytes == 0)
    return Error{ErrorCode::invalid_argument, "the curve must be P-256, P-384 or P-521"};
  std::string point = "\x04";  // uncompressed
  for (const std::string_view coordinate : {x, y}) {
    if (coordinate.size() > algorithm->coordinate_bytes) return adopt(algorithm->key_type, nullptr);
    // Some issuers omit leading zeros.
    point.append(algorithm->coordinate_bytes - coordinate.size(), '\0').append(coordinate);
  }
  const std::string group(curve);
  const Owned<OSSL_PARAM_BLD> builder = new_parameters();
  check(OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, group.c_str(),
                                        group.size()) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                         point.size()) == 1);
  return adopt(algorithm->key_type, key_from("EC", builder.get()));
}

Result<PublicKey> PublicKey::ed25519(std::string_view bytes) {
  return adopt("Ed25519",
               EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, octets(bytes), bytes.size()));
}

bool PublicKey::suits(std::string_view algorithm) const {
  const Algorithm* const known = algorithm_named(algorithm);
  return known != nullptr && known->key_type == type_;
}

bool PublicKey::verifies(std::string_view algorithm, std::string_view message,
                         std::string_view signature) const {
  if (!suits(algorithm)) return false;
  const Algorithm& used = *algorithm_named(algorithm);
  const bool ecdsa = used.coordinate_bytes != 0;
  if (ecdsa && signature.size() != 2 * used.coordinate_bytes) return false;
  const std::string encoded = ecdsa ? ecdsa_der(signature) : std::string(signature);
  const Owned<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  EVP_PKEY_CTX* options = nullptr;  // owned by `context`
  bool valid = context && EVP_DigestVerifyInit_ex(context.get(), &options, used.digest, nullptr,
                                                  nullptr, key_.get(), nullptr) == 1;
  if (valid && algorithm.starts_with("PS"))
    valid = EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0;
  valid = valid && EVP_DigestVerify(context.get(), octets(encoded), encoded.size(), octets(message),
                                    message.size()) == 1;
  ERR_clear_error();  // the TLS sessions of this thread share the error queue
  return valid;
}

}  // namespace ouro::security
