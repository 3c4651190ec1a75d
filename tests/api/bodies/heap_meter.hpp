// Measures the use of the heap, by replacing the program's operator new. For one thread.
#pragma once

#include <cstddef>
#include <functional>

namespace ouro::api {

/// In bytes.
struct HeapUse {
  std::size_t total = 0;  ///< Of all allocations.
  std::size_t peak = 0;   ///< The most at one time, beyond what was allocated before.
};

HeapUse heap_use_of(const std::function<void()>& work);

}  // namespace ouro::api
