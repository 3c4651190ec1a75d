// Runs a configured command that prints a secret, such as the client of a key management service.
#pragma once

#include "base/result.hpp"

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::server {

/// Splits `command` into words at blanks. Single or double quotes keep blanks in a word; no other
/// character is special. Error invalid_argument for an open quote, a NUL byte or no word.
Result<std::vector<std::string>> split_command(std::string_view command);

/// The program of `command` without its arguments, which may contain credentials.
std::string redacted_command(std::string_view command);

/// Runs `command` without a shell and returns its standard output. Its standard input and error are
/// /dev/null. After `timeout` or more than `size_max` bytes, its process group is killed. `what`
/// names the command in errors.
Result<std::string> run_secret_command(std::string_view command, std::chrono::milliseconds timeout,
                                       std::size_t size_max, std::string_view what = "key command");

}  // namespace ouro::server
