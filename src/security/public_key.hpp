// Public keys that verify the signatures of JWTs (RFC 7518 section 3, RFC 8037).
#pragma once

#include "base/result.hpp"

#include <memory>
#include <string_view>

struct evp_pkey_st;

namespace ouro::security {

/// Whether `algorithm` is one of RS*, PS* and ES* with 256, 384 or 512 bits, or EdDSA. "none" and
/// the symmetric HS* are not.
bool is_signature_algorithm(std::string_view algorithm);

/// Immutable and thread-safe. Numbers are unsigned and big-endian. Errors: invalid_argument.
class PublicKey {
 public:
  /// The modulus has 2048 to 8192 bits and the exponent at most 32, which bounds the cost.
  static Result<PublicKey> rsa(std::string_view modulus, std::string_view exponent);
  /// `curve` is "P-256", "P-384" or "P-521".
  static Result<PublicKey> elliptic(std::string_view curve, std::string_view x, std::string_view y);
  static Result<PublicKey> ed25519(std::string_view bytes);

  /// Whether the algorithm is defined for this type of key and its curve.
  bool suits(std::string_view algorithm) const;
  /// False also if the algorithm does not suit the key.
  bool verifies(std::string_view algorithm, std::string_view message,
                std::string_view signature) const;

 private:
  /// Takes ownership of `key`; an error if it is null.
  static Result<PublicKey> adopt(std::string_view type, evp_pkey_st* key);

  std::string_view type_;  // "RSA" or a curve, of static storage
  std::shared_ptr<evp_pkey_st> key_;
};

}  // namespace ouro::security
