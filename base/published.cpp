#include "base/published.hpp"

namespace ouro {

unsigned thread_stripe(unsigned stripes) noexcept {
  static std::atomic<unsigned> threads{0};
  // Constant initialization and a mask, because every read and every counter comes here.
  thread_local unsigned number = 0;
  if (number == 0) number = threads.fetch_add(1, std::memory_order_relaxed) + 1;
  return (number - 1) & (stripes - 1);
}

}  // namespace ouro
