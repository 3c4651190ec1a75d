#include "kv/coordinator/region_queue.hpp"

#include "base/check.hpp"

namespace ouro::kv::writing {

bool RegionQueue::try_send(std::size_t bytes, bool awaited) {
  const std::size_t factor = awaited ? 2 : 1;
  if (bytes_ >= factor * bytes_max || messages_ >= factor * messages_max) return false;
  bytes_ += bytes;
  ++messages_;
  return true;
}

void RegionQueue::sent(std::size_t bytes) {
  check(messages_ > 0 && bytes_ >= bytes);
  bytes_ -= bytes;
  --messages_;
}

}  // namespace ouro::kv::writing
