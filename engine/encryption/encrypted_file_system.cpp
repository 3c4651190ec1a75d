#include "engine/encryption/encrypted_file_system.hpp"

#include "base/check.hpp"
#include "engine/encryption/chunked_file.hpp"
#include "engine/encryption/record_file.hpp"
#include "engine/encryption/staged_file.hpp"

#include <algorithm>
#include <utility>

namespace ouro::engine {
namespace {

constexpr std::uint64_t reencrypt_piece_bytes = 256 * 1024;

/// A file whose plaintext is `bytes`, followed by zeros up to `size`.
class DecryptedFile final : public RandomFile {
 public:
  DecryptedFile(std::string path, std::string bytes, std::uint64_t size)
      : path_(std::move(path)), bytes_(std::move(bytes)), size_(size) {}

  Status read(std::uint64_t offset, std::span<char> into, ReadMode) const override {
    if (offset > size_ || into.size() > size_ - offset)
      return Error{ErrorCode::corruption, "read " + path_ + " at " + std::to_string(offset) +
                                              ": the file ends at " + std::to_string(size_)};
    const std::size_t copied =
        offset < bytes_.size() ? bytes_.copy(into.data(), into.size(), offset) : 0;
    std::ranges::fill(into.subspan(copied), '\0');
    return {};
  }
  void read_ahead(std::uint64_t, std::uint64_t) const override {}
  std::uint64_t size() const override { return size_; }

 private:
  const std::string path_;
  const std::string bytes_;
  const std::uint64_t size_;
};

std::unique_ptr<RandomFile> decrypted_file(const std::string& path, std::string bytes,
                                           std::uint64_t size) {
  return std::make_unique<DecryptedFile>(path, std::move(bytes), size);
}

Result<std::string> whole_content(const RandomFile& file) {
  std::string bytes(file.size(), '\0');
  if (bytes.empty()) return bytes;
  if (Status read = file.read(0, bytes, ReadMode::blocking); !read) return read.error();
  return bytes;
}

}  // namespace

EncryptedFileSystem::EncryptedFileSystem(FileSystem& disk, std::shared_ptr<const Keyring> keyring,
                                         Random& random, std::uint32_t chunk_bytes)
    : disk_(disk),
      chunk_bytes_(chunk_bytes),
      seed_(SecretKey::generate(random)),
      keyring_(std::move(keyring)) {
  check(keyring_ != nullptr && chunk_bytes > 0 && chunk_bytes <= chunk_bytes_max);
}

std::shared_ptr<const Keyring> EncryptedFileSystem::keyring() const {
  const std::lock_guard guard(keyring_mutex_);
  return keyring_;
}

void EncryptedFileSystem::set_keyring(std::shared_ptr<const Keyring> keyring) {
  check(keyring != nullptr);
  const std::lock_guard guard(keyring_mutex_);
  keyring_.swap(keyring);
}

Result<std::unique_ptr<WritableFile>> EncryptedFileSystem::create(const std::string& path) {
  const std::optional<FileName> name = encryptable_file(path);
  const std::shared_ptr<const Keyring> keys = keyring();
  if (!name || keys->active() == nullptr) return disk_.create(path);
  auto file = is_immutable(name->kind) ? disk_.create(path)
                                       : create_staged_file(disk_, path + ".tmp", path);
  if (!file) return file.error();
  return encrypt(std::move(*file), path, *name, *keys->active());
}

Result<std::unique_ptr<WritableFile>> EncryptedFileSystem::create_new(const std::string& path) {
  const std::optional<FileName> name = encryptable_file(path);
  const std::shared_ptr<const Keyring> keys = keyring();
  if (!name || keys->active() == nullptr) return disk_.create_new(path);
  // A log gets its name later, by a rename. Until then the lock of the database keeps it free.
  if (!is_immutable(name->kind)) return FileSystem::create_new(path);
  auto file = disk_.create_new(path);
  if (!file) return file.error();
  return encrypt(std::move(*file), path, *name, *keys->active());
}

Result<std::unique_ptr<WritableFile>> EncryptedFileSystem::encrypt(
    std::unique_ptr<WritableFile> file, const std::string& path, const FileName& name,
    const MasterKey& master) {
  const bool chunked = is_immutable(name.kind);
  const SecretKey file_key = derive_key(seed_, std::to_string(keys_issued_.fetch_add(1)));
  FileCipher cipher = FileCipher::create(master, file_key, chunked ? chunk_bytes_ : 0, path);
  if (Status written = file->append(encode_encryption_header(name, cipher.keys())); !written)
    return written.error();
  return chunked ? make_chunk_writer(std::move(file), std::move(cipher))
                 : make_record_writer(std::move(file), std::move(cipher));
}

Result<std::unique_ptr<RandomFile>> EncryptedFileSystem::open(const std::string& path) {
  auto file = disk_.open(path);
  if (!file || !encryptable_file(path)) return file;
  auto header = read_encryption_header(**file, path);
  if (!header) return header.error();
  if (header->state == HeaderState::plain) return file;
  if (header->state == HeaderState::keyless) return decrypted_file(path, {}, (*file)->size());
  auto cipher = FileCipher::unlock(*keyring(), std::move(header->keys), path);
  if (!cipher) return cipher.error();
  if (cipher->keys().chunk_bytes > 0)
    return make_chunk_reader(std::move(*file), std::move(*cipher));

  // A degraded header of a log needs no repair, because opening the database replaces all logs.
  auto stored = whole_content(**file);
  if (!stored) return stored.error();
  auto plaintext = decrypt_records(std::move(*stored), *cipher);
  if (!plaintext) return plaintext.error();
  const std::uint64_t size = plaintext->size();
  return decrypted_file(path, std::move(*plaintext), size);
}

Result<std::string> EncryptedFileSystem::read_file(const std::string& path) {
  if (!encryptable_file(path)) return disk_.read_file(path);
  const auto file = open(path);
  if (!file) return file.error();
  return whole_content(**file);
}

Result<std::uint64_t> EncryptedFileSystem::file_size(const std::string& path) {
  if (!encryptable_file(path)) return disk_.file_size(path);
  const auto file = open(path);
  if (!file) return file.error();
  return (*file)->size();
}

Status EncryptedFileSystem::reencrypt(const std::string& path, const std::string& temporary) {
  const std::optional<FileName> name = encryptable_file(path);
  if (!name) return Error{ErrorCode::invalid_argument, path + " is not a table file or a log"};
  const auto source = open(path);
  if (!source) return source.error();
  const std::shared_ptr<const Keyring> keys = keyring();
  auto copy = create_staged_file(disk_, temporary, path);
  if (!copy) return copy.error();
  std::unique_ptr<WritableFile> target = std::move(*copy);
  if (keys->active() != nullptr) {
    auto encrypted = encrypt(std::move(target), path, *name, *keys->active());
    if (!encrypted) return encrypted.error();
    target = std::move(*encrypted);
  }
  std::string piece;
  for (std::uint64_t at = 0; at < (*source)->size(); at += piece.size()) {
    piece.resize(std::min(reencrypt_piece_bytes, (*source)->size() - at));
    if (Status read = (*source)->read(at, piece, ReadMode::blocking); !read) return read;
    if (Status written = target->append(piece); !written) return written;
  }
  if (Status synced = target->sync(); !synced) return synced;
  return disk_.sync_directory(directory_of(path));
}

}  // namespace ouro::engine
