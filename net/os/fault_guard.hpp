// Copying into a mapped file, where a failing disk is a signal instead of an error number.
#pragma once

#include <cstddef>

namespace ouro::net {

/// Copies `size` bytes to `to`, which lies in a shared mapping of a file. False if the system could
/// not provide one of the pages (the file is shorter, the disk full or failing): some bytes may
/// have been copied then. Safe to use from any thread; from the first call on the process handles
/// SIGBUS, and what is not from here ends it as before.
bool copy_to_mapping(char* to, const char* from, std::size_t size) noexcept;

}  // namespace ouro::net
