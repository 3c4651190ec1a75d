#include "security/jose_json.hpp"

#include "base/base64.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace ouro::security {
namespace {

using Json = nlohmann::json;

bool is_nested_too_deeply(std::string_view text) {
  std::size_t depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size() && depth <= jose_depth_max; ++i) {
    const char c = text[i];
    if (quoted && c == '\\') ++i;
    if (c == '"') quoted = !quoted;
    if (!quoted && (c == '[' || c == '{')) ++depth;
    if (!quoted && (c == ']' || c == '}') && depth > 0) --depth;
  }
  return depth > jose_depth_max;
}

/// Anything but an object if the text is malformed or too deep.
Json parse_shallow(std::string_view text) {
  return is_nested_too_deeply(text) ? Json() : Json::parse(text, nullptr, false);
}

Json decode_segment(std::string_view segment) {
  const Result<std::string> text = decode_base64(segment, Base64::url);
  return text ? parse_shallow(*text) : Json();
}

/// JSON null if `object` is none or lacks the member.
const Json& member_of(const Json& object, std::string_view name) {
  static const Json absent;
  const auto found = object.find(std::string(name));
  return found != object.end() ? *found : absent;
}

/// The steps to a claim: one for a plain name, and those of a JSON Pointer (RFC 6901) for a name
/// that begins with a slash. A tilde that begins no escape stands for itself.
std::vector<std::string> claim_path(std::string_view name) {
  if (!name.starts_with('/')) return {std::string(name)};
  std::vector<std::string> steps;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const std::string_view pair = name.substr(i, 2);
    if (name[i] == '/')
      steps.emplace_back();
    else if (pair == "~0" || pair == "~1")
      steps.back() += name[++i] == '0' ? '~' : '/';
    else
      steps.back() += name[i];
  }
  return steps;
}

/// A member of an object or an element of an array. JSON null if there is none.
const Json& child_of(const Json& parent, const std::string& step) {
  for (std::size_t i = 0; parent.is_array() && i < parent.size(); ++i)
    if (step == std::to_string(i)) return parent[i];
  return member_of(parent, step);
}

const Json& claim_at(const Json& claims, const std::vector<std::string>& path) {
  const Json* value = &claims;
  for (const std::string& step : path) value = &child_of(*value, step);
  return *value;
}

const Json& claim_of(const Json& claims, std::string_view name) {
  return claim_at(claims, claim_path(name));
}

std::string text_in(const Json& value) {
  return value.is_string() ? value.get<std::string>() : std::string();
}

/// Of a string, or of an array of them.
std::vector<std::string> texts_in(const Json& value) {
  std::vector<std::string> texts;
  if (value.is_string()) texts.push_back(text_in(value));
  if (value.is_array())
    for (const Json& entry : value)
      if (entry.is_string()) texts.push_back(text_in(entry));
  return texts;
}

/// 0 for an absent time, and nothing for one that is not a number.
std::optional<WallTime> time_in(const Json& value) {
  constexpr double seconds_max = 253'402'300'799;  // the end of the year 9999
  if (value.is_null()) return 0;
  if (!value.is_number()) return std::nullopt;
  return static_cast<WallTime>(std::clamp(value.get<double>(), 1.0, seconds_max)) * 1'000'000;
}

/// Empty if the member is not base64url. Some issuers pad it.
std::string bytes_in(const Json& key, std::string_view name) {
  std::string text = text_in(member_of(key, name));
  text.erase(text.find_last_not_of('=') + 1);
  Result<std::string> bytes = decode_base64(text, Base64::url);
  return bytes ? *std::move(bytes) : std::string();
}

Error bad_jwks(std::string why) { return {ErrorCode::invalid_argument, std::move(why)}; }

Result<PublicKey> public_key_in(const Json& key) {
  const std::string type = text_in(member_of(key, "kty")), curve = text_in(member_of(key, "crv"));
  if (type == "RSA") return PublicKey::rsa(bytes_in(key, "n"), bytes_in(key, "e"));
  if (type == "EC") return PublicKey::elliptic(curve, bytes_in(key, "x"), bytes_in(key, "y"));
  if (type == "OKP" && curve == "Ed25519") return PublicKey::ed25519(bytes_in(key, "x"));
  return bad_jwks("the type must be RSA, EC, or OKP with Ed25519");
}

Result<Jwk> jwk_in(const Json& entry) {
  const std::string use = text_in(member_of(entry, "use"));
  const std::vector<std::string> operations = texts_in(member_of(entry, "key_ops"));
  // SPIFFE bundles mark the keys that sign JWTs with "jwt-svid".
  if ((!use.empty() && use != "sig" && use != "jwt-svid") ||
      (!operations.empty() && std::ranges::count(operations, "verify") == 0))
    return bad_jwks("it is not meant for signatures");
  Result<PublicKey> key = public_key_in(entry);
  if (!key) return key.error();
  Jwk jwk{text_in(member_of(entry, "kid")), text_in(member_of(entry, "alg")), *std::move(key)};
  if (!jwk.algorithm.empty() && !jwk.key.suits(jwk.algorithm))
    return bad_jwks("its algorithm is not supported for this type of key");
  return jwk;
}

std::vector<std::string> words_in(std::string_view text) {
  std::vector<std::string> words;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    if (!word.empty()) words.emplace_back(word);
    text.remove_prefix(std::min(word.size() + 1, text.size()));
  }
  return words;
}

/// Whether the claim is an address or a phone number that the claim beside it marks as unverified
/// (OpenID Connect Core, section 5.1). Its name may have a namespace, as in "https://x/email".
bool is_unverified(const Json& claims, std::string_view name) {
  std::vector<std::string> path = claim_path(name);
  if (!path.back().ends_with("email") && !path.back().ends_with("phone_number")) return false;
  path.back() += "_verified";
  const Json& verified = claim_at(claims, path);
  return !verified.is_null() && verified != true && text_in(verified) != "true";
}

void read_mapped_claims(const Json& claims, const JwtSettings& settings, Jwt& jwt) {
  if (!is_unverified(claims, settings.user_claim))
    jwt.name = text_in(claim_of(claims, settings.user_claim));
  const Json& groups = claim_of(claims, settings.role_claim);
  jwt.groups = settings.split_role_claim && groups.is_string() ? words_in(text_in(groups))
                                                               : texts_in(groups);
  jwt.groups_omitted =
      member_of(claims, "_claim_names").contains(claim_path(settings.role_claim).front());
}

}  // namespace

std::optional<Jwt> parse_jwt(std::string_view text, std::span<const IssuerSettings> issuers) {
  if (text.size() > jwt_bytes_max || std::ranges::count(text, '.') != 2) return std::nullopt;
  const std::size_t first = text.find('.'), second = text.rfind('.');
  const Json header = decode_segment(text.substr(0, first));
  if (!header.is_object() || header.contains("crit")) return std::nullopt;
  const Json claims = decode_segment(text.substr(first + 1, second - first - 1));
  Result<std::string> signature = decode_base64(text.substr(second + 1), Base64::url);
  const std::optional<WallTime> not_before = time_in(member_of(claims, "nbf"));
  const std::optional<WallTime> expires = time_in(member_of(claims, "exp"));
  if (!claims.is_object() || !signature || !not_before || !expires) return std::nullopt;
  Jwt jwt;
  jwt.algorithm = text_in(member_of(header, "alg"));
  jwt.key_id = text_in(member_of(header, "kid"));
  jwt.signed_part = text.substr(0, second);
  jwt.signature = *std::move(signature);
  jwt.subject = text_in(member_of(claims, "sub"));
  jwt.not_before = *not_before;
  jwt.expires = *expires;
  const std::string issuer = text_in(member_of(claims, "iss"));
  for (std::size_t i = 0; i < issuers.size() && !jwt.issuer; ++i) {
    const JwtSettings& settings = issuers[i].jwt;
    if (settings.issuer != issuer) continue;
    jwt.known_issuer = true;
    const std::vector<std::string> audiences = texts_in(claim_of(claims, settings.audience_claim));
    if (std::ranges::count(audiences, settings.audience) == 0) continue;
    jwt.issuer = i;
    read_mapped_claims(claims, settings, jwt);
  }
  return jwt;
}

Result<std::vector<Jwk>> parse_jwks(std::string_view text) {
  if (text.size() > jwks_bytes_max)
    return bad_jwks("it is larger than " + std::to_string(jwks_bytes_max >> 10) + " KiB");
  const Json document = parse_shallow(text);
  if (document.contains("jwks_uri"))
    return bad_jwks("it is an OpenID configuration: set jwt_jwks to the URL in its jwks_uri");
  const Json& entries = member_of(document, "keys");
  if (!entries.is_array()) return bad_jwks("it is not a JSON object with a list \"keys\"");
  if (entries.size() > jwks_keys_max)
    return bad_jwks("it has more than " + std::to_string(jwks_keys_max) + " keys");
  std::vector<Jwk> keys;
  std::string skipped;
  for (const Json& entry : entries) {
    Result<Jwk> key = jwk_in(entry);
    if (key)
      keys.push_back(*std::move(key));
    else if (skipped.empty())
      skipped = key.error().message;
  }
  if (keys.empty() && !skipped.empty())
    return bad_jwks("none of its keys is usable; the first: " + skipped);
  return keys;
}

}  // namespace ouro::security
