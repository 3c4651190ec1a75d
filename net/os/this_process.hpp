// The environment, the input and the end of the calling process.
#pragma once

#include "base/result.hpp"

#include <cstddef>
#include <string>

namespace ouro::net {

/// The environment variable's value, or "".
std::string environment(const char* name);
/// All of standard input, or Error invalid_argument if it has more than `size_max` bytes.
Result<std::string> read_standard_input(std::size_t size_max);
/// Reads a file that the user named. It may be a link, a pipe or a device, of up to 64 MiB.
Result<std::string> read_user_file(const std::string& path);
/// Others get no access to what this process makes from now on.
void keep_files_private();
/// Ends this process at once, without destructors; what was printed still leaves.
[[noreturn]] void end_process(int exit_code);
/// Runs this program again in this process, with the arguments and the environment of its start.
/// Returns only if that fails.
Error restart_process();

}  // namespace ouro::net
