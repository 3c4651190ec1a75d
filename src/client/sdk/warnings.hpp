// Passes on the warnings of nodes, which arrive in the header Ouro-Warning.
#pragma once

#include "net/http/http_client.hpp"
#include "runtime/url.hpp"

#include <ouro/sdk/log.hpp>

#include <strings.h>

#include <atomic>
#include <cstddef>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace ouro::sdk {

/// Lets each distinct warning pass once, up to a limit. Thread-safe.
class WarningFilter {
 public:
  static constexpr std::size_t count_max = 100, size_max = 1000;

  /// The line to show, if there is one.
  std::optional<std::string> admit(std::string_view warning) {
    std::string line(warning.substr(0, size_max));
    for (char& c : line)
      if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') c = '?';
    const std::lock_guard lock(mutex_);
    if (seen_.size() > count_max || !seen_.insert(line).second) return std::nullopt;
    return seen_.size() > count_max ? "further warnings are not shown" : line;
  }

 private:
  std::mutex mutex_;
  std::set<std::string> seen_;
};

/// If set, it gets the warnings of all transports, unfiltered and in place of their loggers. A
/// command uses many transports.
inline std::atomic<void (*)(std::string_view)> process_warning_handler = nullptr;

/// `log` may be empty.
inline void report_warnings(const net::HttpClientResponse& response, WarningFilter& filter,
                            const Logger& log) {
  for (const auto& [name, value] : response.fields) {
    if (::strcasecmp(name.c_str(), "Ouro-Warning") != 0) continue;
    const Result<std::string> decoded = percent_decode(value);
    const std::string& text = decoded ? *decoded : value;
    if (const auto handler = process_warning_handler.load())
      handler(text);
    else if (const std::optional<std::string> line = filter.admit(text); line && log)
      log(LogLevel::warning, *line);
  }
}

}  // namespace ouro::sdk
