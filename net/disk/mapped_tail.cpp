#include "net/disk/mapped_tail.hpp"

#include "base/pages.hpp"
#include "net/os/fault_guard.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

namespace ouro::net {
namespace {

// Mapping costs about as much as ten writes, and the zeros that a crash leaves are read back once.
constexpr std::uint64_t window_bytes = 1024 * 1024;

}  // namespace

bool MappedTail::append(int file, std::uint64_t offset, std::uint64_t allocated,
                        std::span<const std::string_view> parts) {
  for (std::string_view part : parts) {
    while (!part.empty()) {
      const bool inside = offset >= begin_ && offset < end_;
      if (!inside && !move_to(file, offset, allocated)) return false;
      const std::size_t size = std::min<std::uint64_t>(part.size(), end_ - offset);
      if (!copy_to_mapping(memory_ + (offset - begin_), part.data(), size)) return false;
      offset += size;
      part.remove_prefix(size);
    }
  }
  return true;
}

bool MappedTail::move_to(int file, std::uint64_t offset, std::uint64_t allocated) {
  if (refused_) return false;
  unmap();
  const std::uint64_t page_bytes = Pages::page_bytes();
  const std::uint64_t begin = offset / page_bytes * page_bytes;
  const std::uint64_t end = std::min(begin + window_bytes, allocated / page_bytes * page_bytes);
  if (end <= offset) return false;
  // Only pages of the file's length can be touched.
  refused_ = ::ftruncate(file, static_cast<off_t>(end)) != 0;
  if (refused_) return false;
  used_ = true;
  void* const memory = ::mmap(nullptr, end - begin, PROT_READ | PROT_WRITE, MAP_SHARED, file,
                              static_cast<off_t>(begin));
  refused_ = memory == MAP_FAILED;
  if (refused_) return false;
  memory_ = static_cast<char*>(memory);
  begin_ = begin;
  end_ = end;
  return true;
}

void MappedTail::unmap() {
  if (memory_ != nullptr) static_cast<void>(::munmap(memory_, end_ - begin_));
  memory_ = nullptr;
  begin_ = end_ = 0;
}

}  // namespace ouro::net
