// Huge pages that are ready when a memtable needs them.
#pragma once

#include "base/pages.hpp"

#include <cstddef>
#include <functional>
#include <mutex>
#include <vector>

namespace ouro::engine {

/// The first touch of a huge page takes from a fifth of a millisecond to several: the system clears
/// it, and the host of a virtual machine may have to find it first. A writer should not wait for
/// that. So memtables that go leave some of theirs here, and a background lane touches others
/// ahead: as many as writers have lately found missing. Safe to use from any thread.
class PagePool {
 public:
  /// Holds up to a quarter of `memtable_bytes`; nothing if that is less than a huge page. `ask` is
  /// called from take() when fill() should be.
  PagePool(std::size_t memtable_bytes, std::function<void()> ask);

  /// Pages::huge_page_bytes of memory with any content. Throws std::bad_alloc.
  Pages take();
  void give(Pages pages);
  /// Touches pages until there are as many as wanted. For a background lane.
  void fill();

  std::size_t bytes_max() const noexcept { return most_ * Pages::huge_page_bytes; }

 private:
  bool is_short();

  const std::size_t most_;
  const std::function<void()> ask_;
  std::mutex mutex_;
  std::vector<Pages> ready_;  // guarded by mutex_, as are the others
  std::size_t wanted_ = 0;
  bool asked_ = false;
};

}  // namespace ouro::engine
