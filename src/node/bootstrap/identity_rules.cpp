#include "node/bootstrap/identity_rules.hpp"

#include "cluster/state/boot_numbers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace ouro::node {
namespace {

Error runs_twice(NodeId node, const Seed& other) {
  return {ErrorCode::denied,
          fmt::format("node {} is already running at {}: its data directory may have been copied. "
                      "Stop one of the two; a copy must join with an empty --data-dir",
                      to_integer(node), address_text(other))};
}

std::optional<StopReason> stop_if_expelled(const MemberRecord& record, const PeerReport& report) {
  if (record.fate == MemberFate::present) return std::nullopt;
  const bool removed = record.fate == MemberFate::removed;
  const std::string text = fmt::format(
      "this node was {}, as the member at {} reports: to bring the machine back, start it with an "
      "empty --data-dir and --join",
      removed ? "removed from the cluster" : "declared lost", address_text(report.place));
  return StopReason{{ErrorCode::denied, text}, true, removed, report.rejoin, report.members};
}

std::optional<StopReason> stop_if_superseded(const cluster::Identity& own, std::uint64_t run,
                                             const MemberRecord& record) {
  if (record.run == 0 || record.run == run ||
      !cluster::is_superseded(record.boot, own.boot, own.earlier_boots))
    return std::nullopt;
  const std::string text = fmt::format(
      "node {} is registered with boot {} at {}, which this data directory does not know: the "
      "directory is a copy or was restored. Start the current directory instead; if that is gone, "
      "join with an empty --data-dir and replace the node (ouro cluster lost, ouro cluster "
      "replace). {}",
      to_integer(own.node), record.boot, address_text(record.address), cluster::restore_advice);
  return StopReason{{ErrorCode::denied, text}, true};
}

bool yields_to(const NodeDescription& self, const NodeDescription& other) {
  if (self.phase == NodePhase::checking) return true;
  return other.phase != NodePhase::checking && other.uptime_ms >= self.uptime_ms;
}

}  // namespace

bool shares_history(const cluster::Identity& own, const PeerReport& report) {
  if (!report.peer.is_member() || report.peer.cluster != own.cluster) return false;
  return report.peer.founding == own.founding || (report.record && report.record->same_directory);
}

std::optional<StopReason> find_stop_reason(const cluster::Identity& own,
                                           const NodeDescription& self,
                                           const std::vector<PeerReport>& reports) {
  const PeerReport* twin = nullptr;
  std::vector<std::uint64_t> registered_runs;
  std::optional<StopReason> superseded;
  for (const PeerReport& report : reports) {
    if (!shares_history(own, report)) continue;
    if (report.peer.node == own.node) {
      // Its metadata is no evidence: a copy of the only voter writes a log of its own.
      if (yields_to(self, report.peer)) twin = &report;
    } else if (report.record) {
      if (auto expelled = stop_if_expelled(*report.record, report)) return expelled;
      if (!superseded) superseded = stop_if_superseded(own, self.registration.run, *report.record);
      if (report.record->run != 0) registered_runs.push_back(report.record->run);
    }
  }
  if (twin == nullptr) return superseded;
  // Without a third node's word it is unknown which of the two directories is the current one.
  const bool confirmed = std::ranges::count(registered_runs, twin->peer.registration.run) > 0;
  return StopReason{runs_twice(own.node, twin->place), confirmed || superseded.has_value()};
}

std::optional<StopReason> find_stop_reason(const NodeDescription& self,
                                           const NodeDescription& sender) {
  const bool twin = sender.phase >= NodePhase::active && sender.node == self.node &&
                    sender.registration.instance == self.registration.instance &&
                    sender.registration.run != self.registration.run;
  if (!twin || !yields_to(self, sender)) return std::nullopt;
  return StopReason{runs_twice(self.node, address_of(sender))};
}

bool vouches_for_boot(const cluster::Identity& own, const cluster::State& state,
                      const PeerReport& report) {
  const NodeId node = report.peer.node;
  const cluster::Member* const peer = member(state, node);
  if (!has_regions(state) || node == own.node || peer == nullptr || peer->lost) return false;
  return region_of(state, node) == region_of(state, own.node) && report.durable_metadata &&
         shares_history(own, report) && report.record && report.record->same_directory;
}

}  // namespace ouro::node
