#include "runtime/deadline.hpp"

namespace ouro {

bool Deadline::expired() const { return clock != nullptr && clock->now() >= at; }

}  // namespace ouro
