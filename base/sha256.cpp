#include "base/sha256.hpp"

#include "base/check.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <cstddef>

namespace ouro {
namespace {

constexpr std::size_t sha256_block_size = 64;

/// With EVP_sha256() or HMAC(), OpenSSL 3 would look the algorithm up under a lock for each digest.
const EVP_MD* sha256_algorithm() {
  static const EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  return algorithm;
}

/// One of the two passes of HMAC. `key` is at most one block long.
Sha256Digest hmac_pass(std::string_view key, char pad, std::string_view bytes) {
  std::array<char, sha256_block_size> block{};
  std::ranges::copy(key, block.begin());
  for (char& byte : block) byte = static_cast<char>(byte ^ pad);
  Sha256 hash;
  hash.update({block.data(), block.size()});
  OPENSSL_cleanse(block.data(), block.size());
  hash.update(bytes);
  return hash.finish();
}

unsigned char* digest_output(Sha256Digest& digest) {
  return reinterpret_cast<unsigned char*>(digest.data());
}

}  // namespace

Sha256::Sha256() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  check(context_ != nullptr && EVP_DigestInit_ex(context_.get(), sha256_algorithm(), nullptr) == 1);
}

void Sha256::update(std::string_view bytes) {
  check(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1);
}

Sha256Digest Sha256::finish() {
  Sha256Digest digest{};
  check(EVP_DigestFinal_ex(context_.get(), digest_output(digest), nullptr) == 1);
  return digest;
}

Sha256Digest sha256(std::string_view bytes) {
  Sha256 hash;
  hash.update(bytes);
  return hash.finish();
}

Sha256Digest hmac_sha256(std::string_view key, std::string_view bytes) {
  constexpr char inner_pad = 0x36, outer_pad = 0x5c;
  Sha256Digest shortened{};
  if (key.size() > sha256_block_size) {
    shortened = sha256(key);
    key = view_of(shortened);
  }
  return hmac_pass(key, outer_pad, view_of(hmac_pass(key, inner_pad, bytes)));
}

}  // namespace ouro
