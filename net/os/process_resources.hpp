// What the system tells of this process and its disk.
#pragma once

#include "runtime/resources.hpp"

#include <string>

namespace ouro::net {

/// `directory`: on the disk in question. Any thread; some microseconds.
Resources process_resources(const std::string& directory);

}  // namespace ouro::net
