// Keeps a follower's encryption keys up to date with its key file.
#pragma once

#include "backup/environment.hpp"
#include "base/keyring.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ouro::backup {

/// Owns the keys that a follower's repository borrows. For one thread at a time.
class KeyRotation {
 public:
  using ReadFile = std::function<Result<std::shared_ptr<const Keyring>>()>;

  KeyRotation(Keyring keys, ReadFile read) : keys_(std::move(keys)), read_(std::move(read)) {}

  const Keyring& keys() const { return keys_; }
  /// Reads the file. True if it has a new key, or another first one. A file that is unusable or
  /// lacks the active key causes one warning.
  bool poll(Environment& environment);
  /// Changes keys() to what the last poll() found; false if it found nothing new. No other thread
  /// may be using them.
  bool apply();

 private:
  Keyring keys_;
  ReadFile read_;
  std::optional<Keyring> pending_;
  std::string warning_;  // of the last poll
};

}  // namespace ouro::backup
