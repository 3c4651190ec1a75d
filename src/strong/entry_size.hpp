// The largest write that a shard's log takes.
#pragma once

#include "strong/machine.hpp"

#include <cstddef>

namespace ouro::strong {

/// write_size_max with the queue rows of a split, which repeat the keys of the changes. A
/// transaction cannot be refused for them: the copy may begin after it was decided.
constexpr std::size_t queued_write_size_max = 2 * write_size_max;

}  // namespace ouro::strong
