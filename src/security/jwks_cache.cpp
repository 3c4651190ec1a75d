#include "security/jwks_cache.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <cstdint>

namespace ouro::security {
namespace {

constexpr std::uint8_t jwks_cache_format = 1;

/// A hash, because the query of a URL may hold a secret.
std::uint64_t source_hash(const IssuerSettings& issuer) {
  return hash64(issuer.jwks.location, hash64(issuer.jwt.issuer));
}

}  // namespace

std::string JwksCache::path_of(const IssuerSettings& issuer) const {
  return directory_ + (issuer.name.empty() ? "/issuer" : "/issuer-" + issuer.name);
}

Status JwksCache::store(const IssuerSettings& issuer, std::string_view text, WallTime now) const {
  std::string body;
  put_fixed(body, jwks_cache_format);
  put_fixed(body, source_hash(issuer));
  put_fixed(body, now);
  body += text;
  std::string bytes;
  put_fixed(bytes, hash64(body));
  bytes += body;
  Status stored = files_.create_directory(directory_);
  if (stored) stored = files_.sync_directory(directory_of(directory_));
  if (stored) stored = replace_file(files_, path_of(issuer), bytes);
  if (!stored) static_cast<void>(files_.remove(path_of(issuer)));
  return stored;
}

std::optional<std::string> JwksCache::load(const IssuerSettings& issuer, WallTime now) const {
  const Result<std::string> bytes = files_.read_file(path_of(issuer));
  if (!bytes) return std::nullopt;
  Reader reader(*bytes);
  const auto checksum = reader.fixed<std::uint64_t>();
  if (checksum != hash64(reader.rest()) || reader.fixed<std::uint8_t>() != jwks_cache_format ||
      reader.fixed<std::uint64_t>() != source_hash(issuer))
    return std::nullopt;
  const auto stored = reader.fixed<WallTime>();
  if (!reader.ok() || std::max(now, stored) - std::min(now, stored) > age_max) return std::nullopt;
  return std::string(reader.rest());
}

}  // namespace ouro::security
