// The largest write that a shard's log takes.
#pragma once

#include "strong/machine.hpp"

#include <cstddef>

namespace ouro::strong {

/// Of the old rows that one write adds to the change log.
constexpr std::size_t replaced_size_max = std::size_t{16} << 20;

/// write_size_max with what a shard adds after a transaction is decided: the queue rows of a split,
/// which repeat the keys of the changes, and the new and old rows of the change log.
constexpr std::size_t queued_write_size_max = 3 * write_size_max + replaced_size_max;

}  // namespace ouro::strong
