// What the search for AWS settings and credentials needs from the process that runs it.
#pragma once

#include "base/result.hpp"
#include "net/http/http_client.hpp"

#include <string>

namespace ouro::backup {

/// Thread-safe. Errors never quote a file, or a command's arguments or output.
class AwsSystem {
 public:
  virtual ~AwsSystem() = default;

  /// An environment variable. Empty if it is not set.
  virtual std::string variable(const char* name) const = 0;
  /// `what` names the file in errors. Error not_found if it does not exist.
  virtual Result<std::string> read_file(const std::string& path, const char* what) const = 0;
  /// The same, but rejects a file that all users can access.
  virtual Result<std::string> read_secret(const std::string& path, const char* what) const = 0;
  /// The standard output of a credential_process.
  virtual Result<std::string> run(const std::string& command) const = 0;
  virtual Result<net::HttpClientResponse> fetch(const net::HttpClientRequest& request) const = 0;
};

}  // namespace ouro::backup
