// What the system tells of this process and its disk.
#pragma once

#include "runtime/resources.hpp"

#include <cstdint>
#include <string>

namespace ouro::net {

/// `directory`: on the disk in question. Any thread; some microseconds.
Resources process_resources(const std::string& directory);

/// Identifies the origin of the monotonic clock: the machine's boot, and the offset of the
/// process's time namespace. 0 if the system does not tell.
std::uint64_t monotonic_clock_id();

}  // namespace ouro::net
