// Seals and opens the units (chunks or records) of one encrypted file.
#pragma once

#include "base/aead.hpp"
#include "base/result.hpp"
#include "engine/encryption/encryption_header.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace ouro::engine {

/// A unit is a clear prefix, the ciphertext, the GCM tag, and a checksum of those three. Its nonce
/// is its offset in the file. That is unique because each file has a new key, is written once from
/// front to back, and is never reopened for writing. Thread-safe.
class FileCipher {
 public:
  /// Bytes that follow the ciphertext.
  static constexpr std::size_t suffix_size = Aead::tag_size + sizeof(std::uint32_t);

  /// For a new file. `file_key` must never have been used.
  static FileCipher create(const MasterKey& master, const SecretKey& file_key,
                           std::uint32_t chunk_bytes, std::string path);
  /// For an existing file. Error denied if `keyring` lacks its master key.
  static Result<FileCipher> unlock(const Keyring& keyring, KeyBlock keys, std::string path);

  const KeyBlock& keys() const noexcept { return keys_; }
  const std::string& path() const noexcept { return path_; }

  /// Encrypts `unit` in place after its first `prefix_size` bytes, and fills in the suffix.
  void seal(std::uint64_t offset, std::size_t prefix_size, std::span<char> unit) const;
  /// Decrypts `unit` in place. Returns false, with `unit` unchanged, if its checksum shows that it
  /// is corrupt. Error denied if the ciphertext is intact and still fails authentication, which no
  /// disk fault explains.
  Result<bool> open(std::uint64_t offset, std::size_t prefix_size, std::span<char> unit) const;

 private:
  FileCipher(const SecretKey& file_key, KeyBlock keys, std::string path);
  std::uint32_t checksum(std::uint64_t offset, std::span<const char> unit) const;

  Aead aead_;
  KeyBlock keys_;
  std::string path_;
  std::uint64_t checksum_seed_;
};

/// The error for a file whose master key is not in `keyring`.
Error missing_key_error(const std::string& path, MasterKeyId needed, const Keyring& keyring);

}  // namespace ouro::engine
