// The curl command that --curl prints in place of sending a request.
#pragma once

#include "base/result.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/connection.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

/// curl and its options for the connection's certificates.
std::vector<std::string> curl_words(const Connection& connection);

/// The option that sends the token, as shell text that reads the token's file or variable.
std::string curl_token_option(const Connection& connection);

/// A shell command that sends the same method, target, header fields and body to the first node.
/// It names the token's file or variable, never the token. With a `body_file` ("-" for standard
/// input), curl reads the body from there. Error invalid_argument if HTTP cannot carry the request.
Result<std::string> curl_line(const Request& request, const Connection& connection,
                              const std::string& body_file = "");

}  // namespace ouro::cli
