#include "engine/encryption/chunked_file.hpp"

#include "engine/common/scratch.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::engine {
namespace {

constexpr std::size_t chunk_write_bytes = 64 * 1024;
constexpr std::uint64_t table_magic_size = 8;

class ChunkWriter final : public WritableFile {
 public:
  ChunkWriter(std::unique_ptr<WritableFile> file, FileCipher cipher)
      : file_(std::move(file)), cipher_(std::move(cipher)) {}

  Status append(std::span<const std::string_view> parts) override {
    if (failure_) return *failure_;
    if (finished_)
      return Error{ErrorCode::invalid_argument,
                   cipher_.path() + ": cannot append to an encrypted table file after a sync"};
    for (std::string_view part : parts) {
      while (!part.empty()) {
        const std::string_view piece = part.substr(0, cipher_.keys().chunk_bytes - open_bytes_);
        buffer_.append(piece);
        open_bytes_ += piece.size();
        size_ += piece.size();
        part.remove_prefix(piece.size());
        if (open_bytes_ < cipher_.keys().chunk_bytes) continue;
        seal_chunk();
        if (buffer_.size() < chunk_write_bytes) continue;
        if (Status written = write_buffer(); !written) return written;
      }
    }
    return {};
  }

  Status sync() override {
    if (failure_) return *failure_;
    finished_ = true;
    if (open_bytes_ > 0) seal_chunk();
    if (Status written = write_buffer(); !written) return written;
    return remember(file_->sync());
  }

  void reserve(std::uint64_t size) override {
    const std::uint64_t chunks = size / cipher_.keys().chunk_bytes + 1;
    file_->reserve(encryption_header_size + size + chunks * FileCipher::suffix_size);
  }

  std::uint64_t size() const override { return size_; }

 private:
  void seal_chunk() {
    const std::size_t begin = buffer_.size() - std::exchange(open_bytes_, 0);
    buffer_.resize(buffer_.size() + FileCipher::suffix_size);
    const std::span<char> chunk = std::span(buffer_).subspan(begin);
    cipher_.seal(next_offset_, 0, chunk);
    next_offset_ += chunk.size();
  }

  Status write_buffer() {
    if (buffer_.empty()) return {};
    Status written = remember(file_->append(buffer_));
    buffer_.clear();
    return written;
  }

  Status remember(Status status) {
    if (!status) failure_ = status.error();
    return status;
  }

  const std::unique_ptr<WritableFile> file_;
  const FileCipher cipher_;
  std::string buffer_;  // sealed chunks, then open_bytes_ of plaintext
  std::size_t open_bytes_ = 0;
  std::uint64_t size_ = 0;
  std::uint64_t next_offset_ = encryption_header_size;
  bool finished_ = false;
  std::optional<Error> failure_;
};

class ChunkReader final : public RandomFile {
 public:
  ChunkReader(std::unique_ptr<RandomFile> file, FileCipher cipher)
      : file_(std::move(file)),
        cipher_(std::move(cipher)),
        chunk_bytes_(cipher_.keys().chunk_bytes),
        stride_(chunk_bytes_ + FileCipher::suffix_size),
        size_(plaintext_size()) {}

  Status read(std::uint64_t offset, std::span<char> into, ReadMode mode) const override {
    if (offset > size_ || into.size() > size_ - offset)
      return Error{ErrorCode::corruption, "read " + cipher_.path() + " at " +
                                              std::to_string(offset) + ": the file ends at " +
                                              std::to_string(size_)};
    if (into.empty()) return {};
    if (Status read = read_chunks(offset, into, mode); !read) return read;
    if (offset >= table_magic_size) return {};
    // The engine's checks of its own header thereby cover the encryption header as well.
    const auto header = read_encryption_header(*file_, cipher_.path(), mode);
    if (!header) return header.error();
    if (header->state != HeaderState::intact || header->keys != cipher_.keys())
      std::ranges::fill(into.first(std::min(into.size(), table_magic_size - offset)), '\0');
    return {};
  }

  void read_ahead(std::uint64_t offset, std::uint64_t size) const override {
    if (size == 0) return;
    const std::uint64_t begin = chunk_offset(offset);
    file_->read_ahead(begin, chunk_offset(offset + size - 1) + stride_ - begin);
  }

  std::uint64_t size() const override { return size_; }

 private:
  std::uint64_t plaintext_size() const {
    const std::uint64_t body = file_->size() - std::min(file_->size(), encryption_header_size);
    const std::uint64_t last = body % stride_;
    return body / stride_ * chunk_bytes_ + last - std::min(last, FileCipher::suffix_size);
  }

  /// The position in the file of the chunk that holds plaintext byte `offset`.
  std::uint64_t chunk_offset(std::uint64_t offset) const {
    return encryption_header_size + offset / chunk_bytes_ * stride_;
  }

  Status read_chunks(std::uint64_t offset, std::span<char> into, ReadMode mode) const {
    std::uint64_t position = chunk_offset(offset);
    const std::uint64_t end =
        std::min(chunk_offset(offset + into.size() - 1) + stride_, file_->size());
    thread_local Scratch scratch;
    std::span<char> stored = scratch.take(end - position);
    if (Status read = file_->read(position, stored, mode); !read) return read;
    for (std::size_t skip = offset % chunk_bytes_; !into.empty(); skip = 0) {
      const std::span<char> chunk = stored.first(std::min(stride_, stored.size()));
      const Result<bool> intact = cipher_.open(position, 0, chunk);
      if (!intact) return intact.error();
      const std::size_t count = std::min(into.size(), chunk_bytes_ - skip);
      if (*intact)
        std::ranges::copy(chunk.subspan(skip, count), into.begin());
      else
        std::ranges::fill(into.first(count), '\0');
      into = into.subspan(count);
      stored = stored.subspan(chunk.size());
      position += chunk.size();
    }
    return {};
  }

  const std::unique_ptr<RandomFile> file_;
  const FileCipher cipher_;
  const std::uint64_t chunk_bytes_;
  const std::uint64_t stride_;
  const std::uint64_t size_;
};

}  // namespace

std::unique_ptr<WritableFile> make_chunk_writer(std::unique_ptr<WritableFile> file,
                                                FileCipher cipher) {
  return std::make_unique<ChunkWriter>(std::move(file), std::move(cipher));
}

std::unique_ptr<RandomFile> make_chunk_reader(std::unique_ptr<RandomFile> file, FileCipher cipher) {
  return std::make_unique<ChunkReader>(std::move(file), std::move(cipher));
}

}  // namespace ouro::engine
