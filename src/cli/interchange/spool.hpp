// Makes the rest of an input readable more than once, even if it is a pipe.
#pragma once

#include "cli/interchange/text_input.hpp"

#include <cstddef>

namespace ouro::cli {

struct Lookahead {
  ByteSource text;  ///< Ends with the error of the input or of `status`, if there is one.
  Status status;    ///< Fails if `text` is only a beginning, because the rest could not be kept.
};

/// Returns the remaining text of `input`, which still yields all of it afterwards. What exceeds
/// `memory_max` bytes is kept in an unnamed file in $TMPDIR.
Lookahead spool_input(TextInput& input, std::size_t memory_max = std::size_t{8} << 20);

}  // namespace ouro::cli
