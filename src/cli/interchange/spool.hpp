// Makes the rest of an input readable more than once, even if it is a pipe.
#pragma once

#include "cli/interchange/text_input.hpp"

#include <cstddef>

namespace ouro::cli {

/// Consumes `input`. Each copy of the result yields its text, and then its error if it had one.
/// What exceeds `memory_max` bytes is kept in an unnamed file in $TMPDIR; fails if it cannot be.
Result<ByteSource> spool_input(TextInput& input, std::size_t memory_max = std::size_t{8} << 20);

}  // namespace ouro::cli
