// The TLS configuration of one port, shared by all event loops.
#pragma once

#include "net/tls/tls_context.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace ouro::net {

/// Thread-safe. Outlives the servers and transports that use it.
class TlsEndpoint {
 public:
  /// Called on the event loop of the connection. Must not wait.
  using FailureObserver = std::function<void(const std::string& address, const std::string& why)>;

  /// Unless `required`, connections without TLS work too.
  TlsEndpoint(std::shared_ptr<const TlsContext> context, bool required,
              FailureObserver observer = {})
      : required_(required), observer_(std::move(observer)), context_(std::move(context)) {}

  bool required() const { return required_; }

  std::shared_ptr<const TlsContext> context() const {
    const std::lock_guard lock(mutex_);
    return context_;
  }
  /// New connections use `context`. Open connections stay.
  void replace(std::shared_ptr<const TlsContext> context) {
    const std::lock_guard lock(mutex_);
    context_.swap(context);
  }

  void note_failure(const std::string& address, const std::string& why) {
    ++failures_;
    if (observer_) observer_(address, why);
  }
  void note_plain_connection() { ++plain_connections_; }
  std::uint64_t failures() const { return failures_; }
  std::uint64_t plain_connections() const { return plain_connections_; }

 private:
  const bool required_;
  const FailureObserver observer_;
  mutable std::mutex mutex_;
  std::shared_ptr<const TlsContext> context_;
  std::atomic<std::uint64_t> failures_ = 0;
  std::atomic<std::uint64_t> plain_connections_ = 0;
};

}  // namespace ouro::net
