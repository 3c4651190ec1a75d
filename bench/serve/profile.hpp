// Where does the time of a request go?
#pragma once

#include "bench/serve/runner.hpp"

#include <string>

namespace ouro::bench {

/// Prints, for a GET and a PUT of 1 KiB at one node: instructions and calls of the allocator for
/// each request (callgrind), the functions that most of them are in, and system calls (strace).
/// Counts, not times: they do not depend on what else the machine does. The exit code.
int run_profile(const Settings& settings, const std::string& directory);

/// Counts the instructions and allocations of GET and PUT. Returns 1 if one exceeds its limit.
int run_guard(const Settings& settings, const std::string& directory);

/// Prints the instructions of a GET and a keyed PUT on three nodes, as one security feature after
/// the other is turned on. Returns the exit code.
int run_security_profile(const Settings& settings, const std::string& directory);

}  // namespace ouro::bench
