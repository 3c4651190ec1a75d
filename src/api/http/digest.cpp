#include "api/http/digest.hpp"

#include "api/http/text.hpp"
#include "base/base64.hpp"
#include "base/check.hpp"
#include "base/text.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <memory>
#include <optional>

namespace ouro::api {
namespace {

/// Some hundred microseconds of work.
constexpr std::size_t digest_step = 256 << 10;

using Context = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

/// Looked up once: finding an algorithm costs OpenSSL 3 more than hashing a small value.
const EVP_MD* algorithm_named(std::string_view name) {
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  static const EVP_MD* const sha512 = EVP_MD_fetch(nullptr, "SHA512", nullptr);
  if (same_ignoring_case(name, "sha-256")) return sha256;
  if (same_ignoring_case(name, "sha-512")) return sha512;
  return nullptr;
}

Task<std::string> hash(const EVP_MD* algorithm, SharedBytes bytes) {
  const Context context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  check(algorithm != nullptr && EVP_DigestInit_ex2(context.get(), algorithm, nullptr) == 1);
  for (std::string_view rest = bytes; !rest.empty();) {
    const std::string_view part = rest.substr(0, digest_step);
    check(EVP_DigestUpdate(context.get(), part.data(), part.size()) == 1);
    rest.remove_prefix(part.size());
    if (!rest.empty()) {
      const asio::any_io_executor executor = co_await asio::this_coro::executor;
      co_await yield_to(executor);
    }
  }
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  check(EVP_DigestFinal_ex(context.get(), digest, &size) == 1);
  co_return std::string(digest, digest + size);
}

struct Named {
  const EVP_MD* algorithm;
  std::string digest;
};

/// One "sha-256=:base64:" of a field; nothing for an algorithm that is not known here.
Checked<std::optional<Named>> read_digest(std::string_view item) {
  const std::size_t equals = item.find('=');
  if (equals == item.npos)
    return Problem(400, "bad_digest", "malformed digest: expected sha-256=:BASE64:");
  const EVP_MD* const algorithm = algorithm_named(item.substr(0, equals));
  if (algorithm == nullptr) return std::optional<Named>();
  std::string_view text = item.substr(equals + 1);
  text = text.substr(0, text.find(';'));
  Result<std::string> digest = Error{ErrorCode::invalid_argument, ""};
  if (text.size() > 2 && text.front() == ':' && text.back() == ':')
    digest = decode_base64(text.substr(1, text.size() - 2), Base64::standard);
  if (!digest || digest->size() != static_cast<std::size_t>(EVP_MD_get_size(algorithm)))
    return Problem(400, "bad_digest",
                   "malformed digest: expected base64 between two colons, as in sha-256=:BASE64:");
  return std::optional(Named{algorithm, *std::move(digest)});
}

/// One "md5=base64" of a Digest field.
Checked<std::optional<Named>> read_legacy_digest(std::string_view item) {
  static const EVP_MD* const md5 = EVP_MD_fetch(nullptr, "MD5", nullptr);
  static const EVP_MD* const sha1 = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  const std::string_view name = next_item(item, '=');
  const EVP_MD* algorithm = algorithm_named(name);
  if (same_ignoring_case(name, "md5")) algorithm = md5;
  if (same_ignoring_case(name, "sha")) algorithm = sha1;
  if (algorithm == nullptr) return std::optional<Named>();
  const auto size = static_cast<std::size_t>(EVP_MD_get_size(algorithm));
  Result<std::string> digest = item.size() == 2 * size
                                   ? Result<std::string>(from_hex(item).value_or(""))
                                   : decode_base64(item, Base64::standard);
  if (!digest || digest->size() != size)
    return Problem(400, "bad_digest", "the digest in Digest or Content-MD5 must be in base64");
  return std::optional(Named{algorithm, *std::move(digest)});
}

using DigestReader = Checked<std::optional<Named>> (*)(std::string_view);

Task<Checked<std::string>> compare_digests(SharedBytes bytes, std::string_view field,
                                           DigestReader read_item, bool required) {
  std::string known;
  bool compared = false;
  while (!field.empty()) {
    const Checked<std::optional<Named>> read = read_item(next_item(field));
    if (!read) co_return read.error();
    if (!*read) continue;
    const Named& named = **read;
    const std::string digest = co_await hash(named.algorithm, bytes);
    if (digest != named.digest)
      co_return Problem(400, "digest_mismatch",
                        "the received value does not match its digest: send it again");
    compared = true;
    if (named.algorithm == algorithm_named("sha-256")) known = digest;
  }
  if (required && !compared)
    co_return Problem(400, "bad_digest", "unsupported digest algorithm: use sha-256 or sha-512");
  co_return known;
}

}  // namespace

Task<std::string> sha256(SharedBytes bytes) {
  return hash(algorithm_named("sha-256"), std::move(bytes));
}

std::string digest_field(std::string_view sha256) {
  return "sha-256=:" + encode_base64(sha256, Base64::standard) + ":";
}

Task<Checked<std::string>> check_digest(SharedBytes bytes, std::string_view field, bool required) {
  return compare_digests(std::move(bytes), field, read_digest, required);
}

Task<Checked<std::string>> check_legacy_digest(SharedBytes bytes, std::string_view field) {
  return compare_digests(std::move(bytes), field, read_legacy_digest, false);
}

bool wants_sha256(std::string_view field) {
  while (!field.empty()) {
    std::string_view item = next_item(field);
    if (same_ignoring_case(next_item(item, '='), "sha-256")) return item != "0";
  }
  return false;
}

}  // namespace ouro::api
