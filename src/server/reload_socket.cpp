#include "server/reload_socket.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <limits>
#include <optional>
#include <system_error>
#include <utility>

namespace ouro::server {
namespace {

constexpr int reload_waiters_max = 64;
constexpr std::size_t reload_outcome_size_max = 8192;

net::FileDescriptor new_reload_socket() {
  return net::FileDescriptor(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

/// `call` is bind() or connect().
bool use_reload_address(decltype(::connect)* call, const net::FileDescriptor& socket, int pid) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const char* const end = fmt::format_to(&address.sun_path[1], "ouro-reload-{}", pid);
  const auto size = static_cast<socklen_t>(end - reinterpret_cast<const char*>(&address));
  return call(socket.get(), reinterpret_cast<const sockaddr*>(&address), size) == 0;
}

std::optional<ucred> peer_of(const net::FileDescriptor& socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
  return peer;
}

/// Nothing unless process `pid` itself listens.
std::optional<net::FileDescriptor> connect_for_reload(int pid) {
  net::FileDescriptor node = new_reload_socket();
  if (!use_reload_address(::connect, node, pid)) return std::nullopt;
  if (const auto peer = peer_of(node); !peer || peer->pid != pid) return std::nullopt;
  return node;
}

/// The node's error, which is empty if the reload succeeded.
Result<std::string> receive_reload_outcome(const net::FileDescriptor& node,
                                           std::chrono::milliseconds timeout) {
  pollfd readable{node.get(), POLLIN, 0};
  const auto wait = std::min<std::int64_t>(timeout.count(), std::numeric_limits<int>::max());
  if (::poll(&readable, 1, static_cast<int>(wait)) <= 0)
    return Error{ErrorCode::timeout, "did not finish its reload in time"};
  std::array<char, reload_outcome_size_max> message{};
  const ssize_t size = ::recv(node.get(), message.data(), message.size(), 0);
  if (size <= 0)
    return Error{ErrorCode::connection_lost,
                 "did not report the outcome of its reload: it has exited, or belongs to another "
                 "user"};
  return std::string(message.begin() + 1, message.begin() + size);
}

}  // namespace

// Containers that share a network can have equal process ids, so a taken address is no error.
ReloadListener::ReloadListener() : socket_(new_reload_socket()) {
  if (use_reload_address(::bind, socket_, ::getpid())) ::listen(socket_.get(), reload_waiters_max);
}

std::vector<net::FileDescriptor> ReloadListener::take_waiting() const {
  std::vector<net::FileDescriptor> waiting;
  for (int taken = 0; taken <= reload_waiters_max; ++taken) {
    net::FileDescriptor command(::accept4(socket_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (command.get() < 0) break;
    if (const auto peer = peer_of(command); peer && (peer->uid == 0 || peer->uid == ::geteuid()))
      waiting.push_back(std::move(command));
  }
  return waiting;
}

// The first byte keeps a success from looking like a closed connection.
void send_reload_outcome(const std::vector<net::FileDescriptor>& commands,
                         const std::string& error) {
  const std::string message = ("=" + error).substr(0, reload_outcome_size_max);
  // A command that receives nothing fails by itself.
  for (const net::FileDescriptor& command : commands)
    ::send(command.get(), message.data(), message.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
}

Status reload_process(int pid, std::chrono::milliseconds timeout) {
  const std::optional<net::FileDescriptor> node = connect_for_reload(pid);
  if (::kill(pid, SIGHUP) != 0)
    return Error{ErrorCode::io, fmt::format("cannot signal process {}: {}", pid,
                                            std::generic_category().message(errno))};
  if (!node)
    return Error{
        ErrorCode::unsupported,
        fmt::format("process {} was signaled, but does not report the outcome: see its log", pid)};
  const Result<std::string> error = receive_reload_outcome(*node, timeout);
  if (!error)
    return Error{error.error().code, fmt::format("process {} {}", pid, error.error().message)};
  if (error->empty()) return {};
  return Error{ErrorCode::invalid_argument, *error};
}

}  // namespace ouro::server
