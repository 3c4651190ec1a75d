#include "tests/api/bodies/heap_meter.hpp"

#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <new>

namespace {

std::size_t heap_total = 0, heap_live = 0, heap_peak = 0;

}  // namespace

void* operator new(std::size_t size) {
  void* const block = std::malloc(std::max<std::size_t>(size, 1));
  if (block == nullptr) throw std::bad_alloc();
  heap_total += malloc_usable_size(block);
  heap_live += malloc_usable_size(block);
  heap_peak = std::max(heap_peak, heap_live);
  return block;
}

void operator delete(void* block) noexcept {
  heap_live -= malloc_usable_size(block);
  std::free(block);
}

void operator delete(void* block, std::size_t /*size*/) noexcept { operator delete(block); }

namespace ouro::api {

HeapUse heap_use_of(const std::function<void()>& work) {
  const std::size_t before = heap_live;
  heap_total = 0;
  heap_peak = before;
  work();
  return {heap_total, heap_peak - before};
}

}  // namespace ouro::api
