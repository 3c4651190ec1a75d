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

}  // namespace ouro::server
