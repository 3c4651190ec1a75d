// Master keys, and the text format in which a key file or a key command provides them.
//
// One key per line, as 64 hexadecimal digits or 44 characters of base64. Blank lines and lines that
// start with '#' are ignored. The first key encrypts new files; the others only decrypt. If the
// first entry is the word `plain`, new files are not encrypted. A file of exactly 32 binary bytes
// is one key.
#pragma once

#include "base/aead.hpp"
#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro {

/// Identifies a master key without revealing it. Derived from the key; never 0.
using MasterKeyId = std::uint64_t;
/// Stands for "not encrypted" where a key id is expected.
constexpr MasterKeyId no_master_key = 0;

/// 16 hexadecimal digits, or "plain" for no_master_key.
std::string key_id_text(MasterKeyId id);

struct MasterKey {
  explicit MasterKey(const SecretKey& key);

  MasterKeyId id;
  SecretKey secret;  ///< Use only through derive_key(), with a label for each purpose.
};

/// An immutable set of master keys. The default one is empty and encrypts nothing.
class Keyring {
 public:
  static constexpr std::size_t keys_max = 64;
  static constexpr std::size_t text_size_max = 64 * 1024;

  /// Error invalid_argument names the line, and never quotes `text`.
  static Result<Keyring> parse(std::string_view text);

  /// The key for new files; null if they are not encrypted.
  const MasterKey* active() const noexcept { return encrypts_ ? &keys_.front() : nullptr; }
  MasterKeyId active_id() const noexcept { return encrypts_ ? keys_.front().id : no_master_key; }
  /// Null if there is no such key.
  const MasterKey* find(MasterKeyId id) const noexcept;
  const std::vector<MasterKey>& keys() const noexcept { return keys_; }

 private:
  std::vector<MasterKey> keys_;
  bool encrypts_ = false;
};

/// The entry of a key file for `key`: a comment with its id, and the key.
std::string key_file_entry(const SecretKey& key);
/// The content of a new key file. Outside of tests, `random` must be the system's generator.
std::string generate_key_file(Random& random);

}  // namespace ouro
