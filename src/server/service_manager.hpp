// Reports the state of `ouro serve` to systemd, by the protocol of sd_notify(3).
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

namespace ouro::server {

/// Sends notifications to the socket named by NOTIFY_SOCKET; without that variable it does nothing.
/// A notification that cannot be sent is logged. Thread-safe.
class ServiceManager {
 public:
  /// Removes NOTIFY_SOCKET from the environment, so that child processes do not inherit it.
  /// Construct it before any other thread starts.
  ServiceManager();
  ~ServiceManager();
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  /// Keeps extending the start timeout until storage_opened(), because recovery can take longer
  /// than any fixed limit. Call it once.
  void opening_storage();
  /// Reports readiness after a few seconds unless serving() does so first. A start must not depend
  /// on peers, which may be started only after this one.
  void storage_opened();
  /// Reports readiness. `status` is shown by `systemctl status`.
  void serving(std::string_view status);
  /// Reports a shutdown that ends within `limit`.
  void stopping(std::chrono::nanoseconds limit);

 private:
  enum class Phase : std::uint8_t { opening, joining, reported };

  void watch_start();
  void enter(Phase phase, const std::string& message);
  void send(const std::string& message) const;

  std::string address_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Phase phase_ = Phase::opening;
  std::thread thread_;
};

}  // namespace ouro::server
