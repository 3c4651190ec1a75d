// Master keys for tests, and a switch that makes every TestDb encrypt its files.
#pragma once

#include "base/check.hpp"
#include "base/keyring.hpp"
#include "engine/encryption/encrypted_file_system.hpp"

#include <array>
#include <memory>
#include <string>
#include <string_view>

namespace ouro::engine {

/// One key for each character of `names`, the active one first. A '-' stands for `plain`.
inline std::shared_ptr<const Keyring> test_keyring(std::string_view names) {
  if (names.empty()) return std::make_shared<const Keyring>();
  std::string text;
  for (const char name : names)
    text += name == '-' ? "plain\n" : key_file_entry(SecretKey(std::string(SecretKey::size, name)));
  Result<Keyring> keyring = Keyring::parse(text);
  ouro::check(keyring.has_value());
  return std::make_shared<const Keyring>(*std::move(keyring));
}

/// While an instance lives, each new TestDb encrypts, with another active key than the one before.
class EncryptedTestDbs {
 public:
  /// Small, so that the files of small_options() have many chunks.
  static constexpr std::uint32_t chunk_bytes = 200;

  EncryptedTestDbs() { current = this; }
  ~EncryptedTestDbs() { current = nullptr; }
  EncryptedTestDbs(const EncryptedTestDbs&) = delete;
  EncryptedTestDbs& operator=(const EncryptedTestDbs&) = delete;

  /// Null if no instance lives.
  static std::unique_ptr<FileSystem> wrap(FileSystem& disk) {
    if (current == nullptr) return nullptr;
    return std::make_unique<EncryptedFileSystem>(disk, current->keyrings_.at(current->wraps_++ % 2),
                                                 current->random_, chunk_bytes);
  }

 private:
  static inline EncryptedTestDbs* current = nullptr;

  const std::array<std::shared_ptr<const Keyring>, 2> keyrings_{test_keyring("ab"),
                                                                test_keyring("ba")};
  SeededRandom random_{1};
  std::size_t wraps_ = 0;
};

}  // namespace ouro::engine
