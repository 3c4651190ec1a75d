// How much memory may requests make out of few bytes, all together?
#pragma once

#include <cstddef>

namespace ouro::api {

/// Of one event loop.
struct ByteBudget {
  std::size_t max = std::size_t{128} << 20;
  std::size_t used = 0;
};

/// A part of a budget, given back at the end of its life.
class ByteHold {
 public:
  explicit ByteHold(ByteBudget& budget) : budget_(budget) {}
  ~ByteHold() { budget_.used -= size_; }
  ByteHold(const ByteHold&) = delete;
  ByteHold& operator=(const ByteHold&) = delete;

  /// Holds `size` bytes instead of those before; false, and as before, if there is not so much.
  bool resize(std::size_t size) {
    if (budget_.used - size_ + size > budget_.max) return false;
    take(size);
    return true;
  }
  /// The same for bytes that are there already, however little there is.
  void take(std::size_t size) {
    budget_.used += size - size_;
    size_ = size;
  }

 private:
  ByteBudget& budget_;
  std::size_t size_ = 0;
};

}  // namespace ouro::api
