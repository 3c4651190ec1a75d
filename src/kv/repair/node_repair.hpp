// The anti-entropy of all loops of a node, as one.
#pragma once

#include "kv/repair/anti_entropy.hpp"
#include "kv/repair/arc_scrub.hpp"
#include "kv/repair/desk.hpp"

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace ouro::kv {

/// Borrows its parts. For any loop.
class NodeRepair final : public RepairDesk {
 public:
  struct Part {
    Loop* loop;
    AntiEntropy* repair;
    ArcScrub* scrub;
  };
  NodeRepair(std::vector<Part> parts, std::function<std::uint64_t()> swept_keys)
      : parts_(std::move(parts)), swept_keys_(std::move(swept_keys)) {}

  Task<RepairStatus> status(bool all_arcs) override;
  Task<Status> pause(bool paused) override;
  Task<void> run(std::optional<ring::Arc> arc) override;
  /// The maximum over the loops. On any thread.
  RegionLags region_lags() const;
  /// Of all loops. On any thread.
  ArcFindings findings(Instant now) const;

 private:
  std::vector<Part> parts_;
  std::function<std::uint64_t()> swept_keys_;  // for any loop
};

}  // namespace ouro::kv
