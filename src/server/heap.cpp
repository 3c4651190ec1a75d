#include "server/heap.hpp"

#ifdef OURO_TCMALLOC

#include "base/pages.hpp"

#include <gperftools/malloc_extension.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstddef>

namespace ouro::server {
namespace {

/// Grows the heap in whole, aligned huge pages.
class HugePageAllocator final : public SysAllocator {
 public:
  explicit HugePageAllocator(SysAllocator& system) : system_(system) {}

  void* Alloc(std::size_t size, std::size_t* actual_size, std::size_t alignment) override {
    constexpr std::size_t page = Pages::huge_page_bytes;
    const std::size_t rounded = (size + page - 1) / page * page;
    // Without actual_size, the caller could not use what rounding adds.
    if (actual_size == nullptr || rounded < size)
      return system_.Alloc(size, actual_size, alignment);
    void* const memory = system_.Alloc(rounded, actual_size, std::max(alignment, page));
    // Only advice: a kernel without huge pages serves normal ones.
    if (memory != nullptr) static_cast<void>(::madvise(memory, rounded, MADV_HUGEPAGE));
    return memory;
  }

 private:
  SysAllocator& system_;
};

}  // namespace

std::size_t heap_allocated_bytes() {
  std::size_t bytes = 0;
  MallocExtension::instance()->GetNumericProperty("generic.current_allocated_bytes", &bytes);
  return bytes;
}

void use_huge_pages_for_heap() {
  MallocExtension& heap = *MallocExtension::instance();
  SysAllocator* const system = heap.GetSystemAllocator();
  // Never deleted, because the heap is used until the process has ended.
  if (system != nullptr) heap.SetSystemAllocator(new HugePageAllocator(*system));
}

void HeapTrimmer::tick() {
  constexpr std::size_t kept = std::size_t{32} << 20, step = std::size_t{32} << 20;
  constexpr std::size_t idle_ticks_min = 20;
  MallocExtension& heap = *MallocExtension::instance();
  std::size_t free = 0;
  if (!heap.GetNumericProperty("tcmalloc.pageheap_free_bytes", &free)) return;
  idle_ticks_ = free > kept ? idle_ticks_ + 1 : 0;
  if (idle_ticks_ >= idle_ticks_min) heap.ReleaseToSystem(std::min(free - kept, step));
}

}  // namespace ouro::server

#else

std::size_t ouro::server::heap_allocated_bytes() { return 0; }
void ouro::server::use_huge_pages_for_heap() {}
void ouro::server::HeapTrimmer::tick() {}

#endif
