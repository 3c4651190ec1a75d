// Symmetric cryptography on OpenSSL: AES-256-GCM, key derivation and key wrapping.
#pragma once

#include "base/random.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace ouro {

/// A 256-bit key. Its memory is erased when it is destroyed.
class SecretKey {
 public:
  static constexpr std::size_t size = 32;

  SecretKey() = default;
  /// `bytes` must have `size` bytes.
  explicit SecretKey(std::string_view bytes);
  /// Outside of tests, `random` must be the system's generator.
  static SecretKey generate(Random& random);
  SecretKey(const SecretKey&) = default;
  SecretKey& operator=(const SecretKey&) = default;
  ~SecretKey();

  std::string_view view() const noexcept { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, size> bytes_{};
};

/// Overwrites `bytes` with zeros in a way that the compiler cannot optimize away.
void erase_secret(std::span<char> bytes);

/// HMAC-SHA-256 of `label` under `key`. Different labels give independent keys.
SecretKey derive_key(const SecretKey& key, std::string_view label);

constexpr std::size_t wrapped_key_size = SecretKey::size + 8;
/// AES-256 key wrap (RFC 3394), which needs no nonce. Returns `wrapped_key_size` bytes.
std::string wrap_key(const SecretKey& wrapping_key, const SecretKey& key);
/// Returns nothing if `wrapped` was modified or belongs to another wrapping key.
std::optional<SecretKey> unwrap_key(const SecretKey& wrapping_key, std::string_view wrapped);

/// AES-256-GCM under one key. Thread-safe.
///
/// The 96-bit IV is the little-endian `nonce` followed by four zero bytes. The caller must never
/// seal two messages with the same key and nonce: use a new key for each file, and a counter.
class Aead {
 public:
  static constexpr std::size_t tag_size = 16;

  explicit Aead(const SecretKey& key);

  /// Encrypts `message` in place, except for its last `tag_size` bytes, which receive the tag.
  /// `associated` is authenticated but not stored.
  void seal(std::uint64_t nonce, std::string_view associated, std::span<char> message) const;
  /// Reverses seal() in place. Returns false, with `message` erased, if authentication fails.
  [[nodiscard]] bool open(std::uint64_t nonce, std::string_view associated,
                          std::span<char> message) const;

 private:
  SecretKey key_;
  std::uint64_t serial_;  // lets a thread keep its key schedule between calls
};

}  // namespace ouro
