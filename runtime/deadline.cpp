#include "runtime/deadline.hpp"

namespace ouro {

bool Deadline::expired() const { return clock != nullptr && clock->now() >= at; }

std::shared_ptr<void> Line::take_place() {
  if (taken_->fetch_add(1) < places)
    return {taken_.get(), [taken = taken_](void*) { taken->fetch_sub(1); }};
  taken_->fetch_sub(1);
  return nullptr;
}

}  // namespace ouro
