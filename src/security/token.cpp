#include "security/token.hpp"

#include "base/sha256.hpp"
#include "base/text.hpp"
#include "cluster/state/access_rules.hpp"

#include <fmt/format.h>
#include <openssl/crypto.h>

#include <algorithm>

namespace ouro::security {
namespace {

constexpr std::string_view digest_prefix = "ouro-digest_";
constexpr std::size_t secret_digits = 64;
constexpr std::size_t secret_offset = token_prefix.size() + cluster::token_id_size + 1;
constexpr std::size_t stem_size = secret_offset + secret_digits;

}  // namespace

std::string generate_token(Random& random) {
  std::string text = fmt::format("{}{:016x}_", token_prefix, random.next());
  while (text.size() < stem_size) text += fmt::format("{:016x}", random.next());
  return text;
}

std::string generate_salt(Random& random) {
  std::string salt(cluster::token_salt_size, '\0');
  for (char& byte : salt) byte = static_cast<char>(random.next());
  return salt;
}

std::string aws_secret(std::string_view stem, std::string_view salt) {
  constexpr std::size_t secret_bytes = 20;
  return to_hex(view_of(hmac_sha256(salt, stem)).substr(0, secret_bytes));
}

std::string issued_token(std::string_view stem, Epoch epoch) {
  return fmt::format("{}_{}", stem, epoch);
}

std::optional<TokenParts> parse_token(std::string_view text) {
  if (text.size() < stem_size || !text.starts_with(token_prefix) || text[secret_offset - 1] != '_')
    return std::nullopt;
  TokenParts parts{text.substr(token_prefix.size(), cluster::token_id_size),
                   text.substr(0, stem_size)};
  if (!is_lower_hex(parts.id) || !is_lower_hex(parts.stem.substr(secret_offset)))
    return std::nullopt;
  const std::string_view rest = text.substr(stem_size);
  if (rest.empty()) return parts;
  if (rest.size() < 2 || rest[0] != '_' || rest[1] == '0') return std::nullopt;
  const std::optional<Epoch> epoch = parse_integer<Epoch>(rest.substr(1));
  if (!epoch) return std::nullopt;
  parts.epoch = *epoch;
  return parts;
}

std::string token_digest_text(std::string_view token) {
  return fmt::format("{}{}_{}", digest_prefix,
                     token.substr(token_prefix.size(), cluster::token_id_size),
                     to_hex(secure_digest(token)));
}

std::optional<TokenDigest> parse_admin_token(std::string_view text) {
  static_assert(secret_digits == 2 * cluster::token_digest_size, "both forms have one shape");
  const bool is_digest = text.starts_with(digest_prefix);
  const std::string shaped =
      is_digest ? std::string(token_prefix).append(text.substr(digest_prefix.size()))
                : std::string(text);
  const std::optional<TokenParts> parts = parse_token(shaped);
  if (!parts || parts->epoch != 0) return std::nullopt;
  if (!is_digest) return TokenDigest{std::string(parts->id), secure_digest(text)};
  return TokenDigest{std::string(parts->id), *from_hex(parts->stem.substr(secret_offset))};
}

Status check_admin_token(std::string_view text) {
  if (parse_admin_token(text)) return {};
  const std::optional<TokenParts> parts = parse_token(text);
  return Error{
      ErrorCode::invalid_argument,
      std::string(parts ? "it holds a token that a cluster issued" : "it does not hold a token") +
          "; create one with ouro token generate FILE"};
}

std::string secure_digest(std::string_view bytes) {
  static_assert(sizeof(Sha256Digest) == cluster::token_digest_size);
  return std::string(view_of(sha256(bytes)));
}

bool equal_secrets(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  // OpenSSL compares exactly 16 bytes as words, and any other size byte by byte.
  constexpr std::size_t piece = 16;
  int difference = 0;
  for (std::size_t at = 0; at < a.size(); at += piece)
    difference |= CRYPTO_memcmp(a.data() + at, b.data() + at, std::min(piece, a.size() - at));
  return difference == 0;
}

}  // namespace ouro::security
