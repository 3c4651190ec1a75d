// Encryption at rest, as a FileSystem between the engine and the disk.
#pragma once

#include "base/file_system.hpp"
#include "base/keyring.hpp"
#include "base/random.hpp"
#include "engine/common/file_names.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace ouro::engine {

/// Encrypts table files, log segments and manifests with AES-256-GCM, each with its own key, which
/// is stored in the file and wrapped by a master key. Files with other names hold no keys or values
/// and pass through, as do files that were written without encryption. Sizes and offsets are those
/// of the plaintext.
///
/// Failures fall into two classes, which callers must treat differently:
///  - Corrupt ciphertext reads as filler, like a lost sector. The engine checksums every byte of
///    these files, so it detects and repairs that exactly as in a plain file.
///  - A missing master key is Error denied, which the engine never takes for corruption.
///
/// An encrypted log or manifest gets its name at its first sync, so that no crash or full disk can
/// leave one with half a header. An encrypted table file ends at its first sync.
///
/// Thread-safe. `disk` must outlive this object and its files.
class EncryptedFileSystem final : public FileSystem {
 public:
  static constexpr std::uint32_t default_chunk_bytes = 4096;

  /// Draws the seed of all file keys from `random`, which outside of tests must be the system's
  /// generator. Nothing on disk affects a file key, so a copied or restored directory repeats none.
  EncryptedFileSystem(FileSystem& disk, std::shared_ptr<const Keyring> keyring, Random& random,
                      std::uint32_t chunk_bytes = default_chunk_bytes);

  /// The file system below, which shows the ciphertext.
  FileSystem& disk() const noexcept { return disk_; }
  std::shared_ptr<const Keyring> keyring() const;
  /// Applies to files that are created or opened from now on.
  void set_keyring(std::shared_ptr<const Keyring> keyring);

  /// Atomically replaces `path`, which nothing may have open, with a copy under the active key.
  /// The copy is written to `temporary` first.
  Status reencrypt(const std::string& path, const std::string& temporary);

  Result<std::unique_ptr<WritableFile>> create(const std::string& path) override;
  Result<std::unique_ptr<WritableFile>> create_new(const std::string& path) override;
  Result<std::unique_ptr<RandomFile>> open(const std::string& path) override;
  Result<std::string> read_file(const std::string& path) override;
  Result<std::uint64_t> file_size(const std::string& path) override;

  bool exists(const std::string& path) override { return disk_.exists(path); }
  Result<std::vector<std::string>> list(const std::string& directory) override {
    return disk_.list(directory);
  }
  Status create_directory(const std::string& path) override { return disk_.create_directory(path); }
  Status remove(const std::string& path) override { return disk_.remove(path); }
  Status rename(const std::string& from, const std::string& to) override {
    return disk_.rename(from, to);
  }
  Status link(const std::string& from, const std::string& to) override {
    return disk_.link(from, to);
  }
  Status sync_directory(const std::string& path) override { return disk_.sync_directory(path); }
  Result<std::unique_ptr<FileLock>> lock(const std::string& path) override {
    return disk_.lock(path);
  }
  Status check_private(const std::string& directory) override {
    return disk_.check_private(directory);
  }
  Result<std::uint64_t> free_space(const std::string& path) override {
    return disk_.free_space(path);
  }
  Result<std::unique_ptr<FileLock>> pin_directory(const std::string& path) override {
    return disk_.pin_directory(path);
  }
  Status verify_pins() override { return disk_.verify_pins(); }

 private:
  /// Writes a header with a new file key to the empty `file`, and returns the writer of its body.
  Result<std::unique_ptr<WritableFile>> encrypt(std::unique_ptr<WritableFile> file,
                                                const std::string& path, const FileName& name,
                                                const MasterKey& master);

  FileSystem& disk_;
  const std::uint32_t chunk_bytes_;
  const SecretKey seed_;
  std::atomic<std::uint64_t> keys_issued_{0};
  mutable std::mutex keyring_mutex_;
  std::shared_ptr<const Keyring> keyring_;
};

}  // namespace ouro::engine
