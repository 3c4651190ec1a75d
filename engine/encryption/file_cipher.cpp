#include "engine/encryption/file_cipher.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"

#include <utility>

namespace ouro::engine {
namespace {

constexpr std::size_t unit_checksum_size = sizeof(std::uint32_t);

SecretKey wrapping_key_of(const MasterKey& master) {
  return derive_key(master.secret, "ouro file key wrap");
}

}  // namespace

FileCipher::FileCipher(const SecretKey& file_key, KeyBlock keys, std::string path)
    : aead_(file_key),
      keys_(std::move(keys)),
      path_(std::move(path)),
      checksum_seed_(hash64(keys_.wrapped_key)) {}

FileCipher FileCipher::create(const MasterKey& master, const SecretKey& file_key,
                              std::uint32_t chunk_bytes, std::string path) {
  KeyBlock keys{master.id, wrap_key(wrapping_key_of(master), file_key), chunk_bytes};
  return {file_key, std::move(keys), std::move(path)};
}

Result<FileCipher> FileCipher::unlock(const Keyring& keyring, KeyBlock keys, std::string path) {
  const MasterKey* const master = keyring.find(keys.master_key);
  if (master == nullptr) return missing_key_error(path, keys.master_key, keyring);
  const std::optional<SecretKey> file_key = unwrap_key(wrapping_key_of(*master), keys.wrapped_key);
  if (!file_key)
    return Error{ErrorCode::denied, path + ": master key " + key_id_text(master->id) +
                                        " does not unwrap the file's key, although the header's "
                                        "checksum is valid; the file may have been tampered with"};
  return FileCipher(*file_key, std::move(keys), std::move(path));
}

std::uint32_t FileCipher::checksum(std::uint64_t offset, std::span<const char> unit) const {
  return static_cast<std::uint32_t>(
      hash64({unit.data(), unit.size() - unit_checksum_size}, checksum_seed_ ^ offset));
}

void FileCipher::seal(std::uint64_t offset, std::size_t prefix_size, std::span<char> unit) const {
  check(unit.size() >= prefix_size + suffix_size);
  const std::size_t end = unit.size() - unit_checksum_size;
  aead_.seal(offset, {unit.data(), prefix_size}, unit.subspan(prefix_size, end - prefix_size));
  store_fixed(unit.data() + end, checksum(offset, unit));
}

Result<bool> FileCipher::open(std::uint64_t offset, std::size_t prefix_size,
                              std::span<char> unit) const {
  check(unit.size() >= prefix_size + suffix_size);
  const std::size_t end = unit.size() - unit_checksum_size;
  if (load_fixed<std::uint32_t>(unit.data() + end) != checksum(offset, unit)) return false;
  if (aead_.open(offset, {unit.data(), prefix_size}, unit.subspan(prefix_size, end - prefix_size)))
    return true;
  return Error{ErrorCode::denied,
               path_ + " at " + std::to_string(offset) +
                   ": authentication failed although the ciphertext's checksum is valid; the file "
                   "was tampered with, or this machine's memory is faulty"};
}

Error missing_key_error(const std::string& path, MasterKeyId needed, const Keyring& keyring) {
  std::string message = path + " is encrypted with master key " + key_id_text(needed);
  if (keyring.keys().empty()) {
    message += ", but no encryption key is configured";
  } else {
    message += ", which is not among the configured keys (";
    for (const MasterKey& key : keyring.keys()) {
      if (&key != &keyring.keys().front()) message += ", ";
      message += key_id_text(key.id);
    }
    message += ')';
  }
  message += "; provide that key with --encryption-key-file or --encryption-key-command";
  return {ErrorCode::denied, std::move(message)};
}

}  // namespace ouro::engine
