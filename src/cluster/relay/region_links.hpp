// A node's links to the other regions.
#pragma once

#include "base/published.hpp"
#include "cluster/relay/region_traffic.hpp"
#include "runtime/region_link.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

namespace ouro::cluster {

class View;
struct LivenessView;

/// For use on the control loop only, except traffic().
class RegionLinks {
 public:
  RegionLinks();

  /// Follows the members of `view`. A region keeps its link as long as it has members. Returns
  /// whether remote() has changed.
  bool update(const View& view, NodeId self);
  [[nodiscard]] const RemotePeers& remote() const { return remote_; }

  /// Takes the round trips from the failure detector.
  void measure(const LivenessView& liveness);
  /// Of each link, in bytes per second; 0: no limit.
  void set_bulk_rate(std::uint64_t rate);

  /// Sorted by region. Any thread.
  [[nodiscard]] std::vector<RegionTraffic> traffic() const;

 private:
  struct Entry {
    std::shared_ptr<RegionLink> link;
    Duration round_trip{};  // see RegionTraffic
  };
  using Entries = std::map<RegionId, Entry>;

  Entries entries_;
  RemotePeers remote_;
  std::uint64_t bulk_rate_ = 0;
  Published<Entries> published_;
};

}  // namespace ouro::cluster
