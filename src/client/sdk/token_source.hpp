// The bearer token of a client: a fixed one, or the current content of a file.
#pragma once

#include <ouro/sdk/log.hpp>
#include <ouro/sdk/outcome.hpp>

#include <functional>
#include <mutex>
#include <optional>
#include <string>

namespace ouro::sdk {

/// The token in a file. Fails with invalid_argument, and never quotes the content.
Outcome<std::string> read_token_file(const std::string& path);

/// Reads its file for each request, because neither a timestamp nor an inode shows every change.
/// Thread-safe.
class TokenSource {
 public:
  /// `token` is the fixed token if `path` is empty, and otherwise the file's present one. A
  /// `provider` replaces both; it is called for each request, on any thread.
  TokenSource(std::string token, std::string path, Logger log,
              std::function<std::string()> provider = {});

  /// Empty if there is none. While the file is missing or holds no token, the one that it held
  /// before.
  std::string current();
  void note_accepted(const std::string& token);
  /// A newer token, or else the last accepted one: the file may be half written, or its token not
  /// yet known.
  std::optional<std::string> alternative_to(const std::string& rejected);

 private:
  const std::string path_;
  const Logger log_;
  const std::function<std::string()> provider_;
  std::mutex mutex_;  // guards everything below, which changes only if there is a file
  std::string latest_;
  std::string accepted_;
  bool unusable_ = false;  // the file, when it was last read
};

}  // namespace ouro::sdk
