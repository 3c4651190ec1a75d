#include "engine/value/value_scanner.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace ouro::engine {

Result<ValueScanner::Window*> ValueScanner::window_of(std::uint64_t file) {
  Window& window = windows_[file];
  if (window.file) return &window;
  auto opened = ValueFile::open(store_, file);
  if (!opened) return opened.error();
  window.file = std::move(*opened);
  return &window;
}

Status ValueScanner::read_file(const ValueFile& file, std::uint64_t offset,
                               std::span<char> into) const {
  if (entries_ != nullptr && mode_ == ReadMode::blocking) {
    Status cached = file.read_stored(offset, into, ReadMode::cached);
    if (cached || cached.error().code != ErrorCode::would_block) return cached;
    entries_->request_values();
  }
  return file.read_stored(offset, into, mode_);
}

bool ValueScanner::read_ahead(Window& window, const ValuePointer& pointer) {
  constexpr std::size_t page = 4 << 10, window_max = 128 << 10;
  const std::size_t budget =
      std::clamp<std::size_t>(store_.options.memory_bytes / 128, 8 * window_max, 32 * window_max);
  if (buffered_ > budget) {
    // Files that the scan has left behind still hold their windows.
    std::erase_if(windows_, [&window](const auto& other) { return &other.second != &window; });
    buffered_ = window.bytes.size();
  }
  const std::size_t share = std::min(window_max, budget / 2 / windows_.size());
  if (pointer.stored_size > share || pointer.offset + pointer.stored_size > window.file->size())
    return false;
  // In proportion to what was used, so that a short scan reads little in vain.
  const std::size_t wanted =
      std::clamp<std::size_t>(window.consumed / 16, pointer.stored_size, share);
  // Ending on a page and keeping the unread bytes means that no page is decrypted twice.
  const std::uint64_t end =
      std::min((pointer.offset + wanted + page - 1) / page * page, window.file->size());
  std::string bytes(end - pointer.offset, '\0');
  const std::uint64_t skipped = pointer.offset - window.offset;
  const bool overlaps = pointer.offset >= window.offset && skipped < window.bytes.size();
  const std::size_t kept = overlaps ? window.bytes.copy(bytes.data(), bytes.size(), skipped) : 0;
  // The error may concern another value. If not, the exact read reports it.
  if (!read_file(*window.file, pointer.offset + kept, std::span(bytes).subspan(kept))) return false;
  buffered_ = buffered_ - window.bytes.size() + bytes.size();
  window.offset = pointer.offset;
  window.bytes.swap(bytes);
  return true;
}

Result<ValueScanner::Stored> ValueScanner::read_stored(const ValuePointer& pointer) {
  const Result<Window*> found = window_of(pointer.file);
  if (!found) return found.error();
  Window& window = **found;
  window.consumed += pointer.stored_size;
  const bool is_buffered =
      pointer.offset >= window.offset &&
      pointer.offset + pointer.stored_size <= window.offset + window.bytes.size();
  if (is_buffered || read_ahead(window, pointer))
    return Stored{
        window.file.get(),
        std::string_view(window.bytes).substr(pointer.offset - window.offset, pointer.stored_size)};
  stored_.resize(pointer.stored_size);
  if (Status got = read_file(*window.file, pointer.offset, stored_); !got) return got.error();
  return Stored{window.file.get(), stored_};
}

Result<std::string_view> ValueScanner::read(const ValuePointer& pointer) {
  large_value_ = {};
  if (pointer.body_size > value_chunk_bytes) {
    // In pieces, so that the value is not in memory twice.
    const Result<Window*> window = window_of(pointer.file);
    if (!window) return window.error();
    Result<SharedBytes> value = (*window)->file->read(pointer, {}, mode_);
    if (!value) return value.error();
    large_value_ = std::move(*value);
    return large_value_.view();
  }
  const Result<Stored> stored = read_stored(pointer);
  if (!stored) return stored.error();
  value_.resize(pointer.prefix_size + pointer.body_size);
  std::ranges::copy(pointer.prefix(), value_.begin());
  const Status unpacked = stored->file->unpack(
      stored->chunks, pointer.offset, std::span(value_).subspan(pointer.prefix_size), mode_);
  if (!unpacked) return unpacked.error();
  return std::string_view(value_);
}

}  // namespace ouro::engine
