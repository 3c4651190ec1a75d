#include "backup/format/digest.hpp"

#include "base/check.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>

namespace ouro::backup {
namespace {

constexpr std::string_view hex_digits = "0123456789abcdef";

unsigned char* output_of(Digest& digest) { return reinterpret_cast<unsigned char*>(digest.data()); }

}  // namespace

Digest sha256(std::string_view bytes) {
  Digest digest{};
  check(EVP_Digest(bytes.data(), bytes.size(), output_of(digest), nullptr, EVP_sha256(), nullptr) ==
        1);
  return digest;
}

Digest hmac_sha256(std::string_view key, std::string_view bytes) {
  Digest digest{};
  check(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), output_of(digest),
             nullptr) != nullptr);
  return digest;
}

std::string to_hex(std::string_view bytes) {
  std::string text;
  text.reserve(2 * bytes.size());
  for (const char c : bytes) {
    text += hex_digits[static_cast<unsigned char>(c) / 16];
    text += hex_digits[static_cast<unsigned char>(c) % 16];
  }
  return text;
}

std::optional<Digest> digest_from_hex(std::string_view text) {
  Digest digest{};
  if (text.size() != 2 * digest.size() || text.find_first_not_of(hex_digits) != text.npos)
    return std::nullopt;
  for (std::size_t i = 0; i < digest.size(); ++i)
    digest[i] =
        static_cast<char>(16 * hex_digits.find(text[2 * i]) + hex_digits.find(text[2 * i + 1]));
  return digest;
}

}  // namespace ouro::backup
