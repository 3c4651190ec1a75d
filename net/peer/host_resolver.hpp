// Resolves host names without letting one slow name delay the others.
#pragma once

#include "base/result.hpp"

#include <boost/asio/ip/address.hpp>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ouro::net {

/// Asio runs all getaddrinfo() calls of an event loop on one thread and joins it at shutdown. This
/// class uses one detached thread per name in progress instead, and concurrent requests for a name
/// share one lookup. Thread-safe.
class HostResolver {
  struct State;

 public:
  using Addresses = Result<std::vector<boost::asio::ip::address>>;
  using Lookup = std::function<Addresses(const std::string& host)>;
  using Done = std::function<void(const Addresses&)>;

  /// Names in progress at one time. Requests for further names fail with busy.
  static constexpr std::size_t lookups_max = 256;

  /// `lookup` may block for any time, also beyond the life of the resolver.
  explicit HostResolver(Lookup lookup);
  /// The process's resolver, which uses getaddrinfo().
  static const HostResolver& system();

  /// Calls `done` once, on any thread and under the resolver's lock, so it should only post to an
  /// event loop. Dropping the returned handle cancels the request: `done` is not called afterwards.
  /// A successful result that arrives when all requests were cancelled is kept for five seconds, so
  /// a name that resolves more slowly than a dial times out still works on the next dial.
  [[nodiscard]] std::shared_ptr<void> resolve(const std::string& host, Done done) const;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace ouro::net
