// Tuning of the process's memory allocator.
#pragma once

#include <cstddef>

namespace ouro::server {

/// Bytes that are allocated and not freed yet; 0 in a build without tcmalloc.
std::size_t heap_allocated_bytes();

/// Asks the kernel to back the heap with huge pages as it grows. A request touches small objects
/// all over the heap, so this saves TLB misses, at the price of a few MiB of resident memory.
/// Does nothing in a build without tcmalloc. Call it once, before other threads start.
void use_huge_pages_for_heap();

/// Returns the heap's free memory to the system once it has gone unused for two seconds. It keeps
/// 32 MiB. Does nothing in a build without tcmalloc. For one thread.
class HeapTrimmer {
 public:
  /// Call it ten times a second. Each call returns little, because other threads may have to wait.
  void tick();

 private:
  [[maybe_unused]] std::size_t idle_ticks_ = 0;
};

}  // namespace ouro::server
