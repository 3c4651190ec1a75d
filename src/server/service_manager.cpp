#include "server/service_manager.hpp"

#include "net/disk/posix_file.hpp"
#include "net/os/this_process.hpp"

#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <system_error>

namespace ouro::server {
namespace {

constexpr std::chrono::seconds start_extension_interval{5};
constexpr std::chrono::seconds start_extension{60};
/// Long enough for an ordinary start to open its ports, so that `systemctl start` reports a port
/// that is in use.
constexpr std::chrono::seconds ready_delay_max{3};

std::string extend_timeout(std::chrono::nanoseconds time) {
  const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(time);
  return "EXTEND_TIMEOUT_USEC=" + std::to_string(microseconds.count());
}

/// Sends one datagram to a path, or to an abstract address that starts with '@'. Returns an errno,
/// or 0.
int send_notification(const std::string& address, const std::string& message) {
  sockaddr_un target{};
  target.sun_family = AF_UNIX;
  if (address.size() >= sizeof target.sun_path) return ENAMETOOLONG;
  std::ranges::copy(address, target.sun_path);
  if (address.front() == '@') target.sun_path[0] = '\0';
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address.size());

  const int number = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (number < 0) return errno;
  const net::FileDescriptor socket(number);
  const timeval send_timeout{.tv_sec = 2, .tv_usec = 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &send_timeout, sizeof send_timeout);
  while (::sendto(socket.get(), message.data(), message.size(), MSG_NOSIGNAL,
                  reinterpret_cast<const sockaddr*>(&target), length) < 0)
    if (errno != EINTR) return errno;
  return 0;
}

}  // namespace

ServiceManager::ServiceManager() : address_(net::environment("NOTIFY_SOCKET")) {
  ::unsetenv("NOTIFY_SOCKET");
}

ServiceManager::~ServiceManager() {
  enter(Phase::reported, "");
  if (thread_.joinable()) thread_.join();
}

void ServiceManager::opening_storage() {
  if (!address_.empty()) thread_ = std::thread([this] { watch_start(); });
}

void ServiceManager::storage_opened() { enter(Phase::joining, ""); }

void ServiceManager::serving(std::string_view status) {
  std::string line(status);
  std::ranges::replace(line, '\n', ' ');  // a new line would start another assignment
  enter(Phase::reported, "READY=1\nSTATUS=" + line);
}

void ServiceManager::stopping(std::chrono::nanoseconds limit) {
  enter(Phase::reported, "STOPPING=1\nSTATUS=Shutting down\n" + extend_timeout(limit));
}

void ServiceManager::watch_start() {
  std::unique_lock lock(mutex_);
  while (phase_ == Phase::opening) {
    send("STATUS=Opening the data directory\n" + extend_timeout(start_extension));
    changed_.wait_for(lock, start_extension_interval, [this] { return phase_ != Phase::opening; });
  }
  if (!changed_.wait_for(lock, ready_delay_max, [this] { return phase_ == Phase::reported; }))
    send("READY=1\nSTATUS=Waiting for other nodes; not serving clients yet");
}

void ServiceManager::enter(Phase phase, const std::string& message) {
  const std::lock_guard lock(mutex_);
  phase_ = phase;
  changed_.notify_all();
  if (!address_.empty() && !message.empty()) send(message);
}

void ServiceManager::send(const std::string& message) const {
  if (const int failure = send_notification(address_, message); failure != 0)
    spdlog::warn("msg=\"cannot notify the service manager\" socket={:?} why={:?}", address_,
                 std::generic_category().message(failure));
}

}  // namespace ouro::server
