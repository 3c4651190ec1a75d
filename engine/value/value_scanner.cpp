#include "engine/value/value_scanner.hpp"

#include <algorithm>
#include <bit>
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

bool ValueScanner::read_ahead(Window& window, const ValuePointer& pointer) {
  constexpr std::size_t window_min = 4 << 10, window_max = 128 << 10;
  const std::size_t budget =
      std::clamp<std::size_t>(store_.options.memory_bytes / 128, 4 * window_max, 32 * window_max);
  if (buffered_ > budget) {
    // Files that the scan has left behind still hold their windows.
    std::erase_if(windows_, [&window](const auto& other) { return &other.second != &window; });
    buffered_ = window.bytes.size();
  }
  // In proportion to what was used, so that a short scan reads little in vain.
  const std::size_t wanted =
      std::bit_floor(std::min(std::clamp<std::size_t>(window.consumed / 2, window_min, window_max),
                              budget / 2 / windows_.size()));
  const std::uint64_t left = window.file->size() - std::min(window.file->size(), pointer.offset);
  const std::size_t size = std::min<std::uint64_t>(wanted, left);
  if (size < 2 * pointer.stored_size) return false;
  buffered_ -= window.bytes.size();
  if (size != window.bytes.size()) std::string(size, '\0').swap(window.bytes);
  window.offset = pointer.offset;
  // The error may concern another value. If not, the exact read reports it.
  if (!window.file->read_stored(window.offset, window.bytes, mode_))
    std::string().swap(window.bytes);
  buffered_ += window.bytes.size();
  return !window.bytes.empty();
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
  if (Status got = window.file->read_stored(pointer.offset, stored_, mode_); !got)
    return got.error();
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
  const Status unpacked = stored->file->unpack(stored->chunks, pointer.offset,
                                               std::span(value_).subspan(pointer.prefix_size));
  if (!unpacked) return unpacked.error();
  return std::string_view(value_);
}

}  // namespace ouro::engine
