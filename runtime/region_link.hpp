// The link between a node and one other region: its traffic, its round trip and its bulk rate.
#pragma once

#include "base/counters.hpp"
#include "base/node_id.hpp"
#include "runtime/clock.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

namespace ouro {

/// Shared by all event loops of a node. Any thread.
class RegionLink {
 public:
  /// How far bulk traffic may run ahead of its rate.
  static constexpr Duration bulk_burst = std::chrono::milliseconds(100);

  Counter bytes_sent;      ///< Frames after compression, without the overhead of TLS.
  Counter bytes_received;  ///< The same.

  /// The usual one, which timeouts add to their time. Zero until it has been measured.
  [[nodiscard]] Duration round_trip() const { return round_trip_.load(std::memory_order_relaxed); }
  void set_round_trip(Duration time) { round_trip_.store(time, std::memory_order_relaxed); }

  /// In bytes per second; 0: no limit. A new rate forgives the excess over the previous one.
  void set_bulk_rate(std::uint64_t rate);
  /// Counts a request of this node on the bulk lane, or its response, against the rate.
  void charge_bulk(std::size_t bytes, Instant now);
  /// Whether the rate allows another request on the bulk lane.
  [[nodiscard]] bool admits_bulk(Instant now) const;

 private:
  std::atomic<Duration> round_trip_{};
  std::atomic<std::uint64_t> bulk_rate_{0};
  std::atomic<Instant> bulk_paid_at_{Instant::min()};  // when the rate covers all charges
};

/// The members of other regions, each with the link to its region. No link is null.
using RemotePeers = std::map<NodeId, std::shared_ptr<RegionLink>>;

/// Null if `peer` is in this node's region.
inline RegionLink* link_to(const RemotePeers& remote, NodeId peer) {
  const auto found = remote.find(peer);
  return found == remote.end() ? nullptr : found->second.get();
}

}  // namespace ouro
