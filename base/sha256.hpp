// SHA-256 (FIPS 180-4) and HMAC-SHA-256 (RFC 2104), from OpenSSL.
#pragma once

#include <array>
#include <memory>
#include <string_view>

struct evp_md_ctx_st;

namespace ouro {

using Sha256Digest = std::array<char, 32>;

inline std::string_view view_of(const Sha256Digest& digest) {
  return {digest.data(), digest.size()};
}

/// Computes the digest of an input that arrives in pieces. One thread may use it at a time.
class Sha256 {
 public:
  Sha256();

  void update(std::string_view bytes);
  /// The digest of all pieces. The object must not be used afterwards.
  Sha256Digest finish();

 private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

Sha256Digest sha256(std::string_view bytes);
Sha256Digest hmac_sha256(std::string_view key, std::string_view bytes);

}  // namespace ouro
