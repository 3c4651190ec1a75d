// The links between the demo's regions: a TCP proxy that delays traffic and can drop it.
#pragma once

#include "base/result.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ouro::cli {

/// The way from the nodes of one region to one node of another.
struct LinkRoute {
  std::string from_region;
  std::string to_region;
  std::uint16_t target_port = 0;  ///< The node's peer port on 127.0.0.1.
};

/// Listens on 127.0.0.1 and forwards on a thread of its own. For one calling thread.
class LinkProxy {
 public:
  /// Each direction of a connection is delayed by half of `round_trip`.
  explicit LinkProxy(std::chrono::milliseconds round_trip);
  ~LinkProxy();
  LinkProxy(const LinkProxy&) = delete;
  LinkProxy& operator=(const LinkProxy&) = delete;

  /// Returns the port that leads to the route's target. Error io if it cannot listen.
  Result<std::uint16_t> open(LinkRoute route);

  /// Cuts the links of these regions and restores all others; in effect when it returns. A cut
  /// discards traffic without closing connections. Restoring closes those that were affected.
  void set_cut(std::vector<std::string> regions);

 private:
  struct Impl;  // keeps Asio out of this header
  std::unique_ptr<Impl> impl_;
};

}  // namespace ouro::cli
