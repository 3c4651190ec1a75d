#include "kv/repair/region_fetch.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <tuple>

namespace ouro::kv {
namespace {

/// The best of the owners offered, in the order of ArcLedger::source().
class BestSource {
 public:
  void offer(NodeId node, const OwnerRecord& record, std::uint64_t writes) {
    const Rank rank{Instant() - record.failed, !record.log_is_cut, writes};
    if (node_ != NodeId{} && rank <= rank_) return;
    node_ = node;
    rank_ = rank;
  }
  [[nodiscard]] NodeId node() const { return node_; }

 private:
  using Rank = std::tuple<Duration, bool, std::uint64_t>;
  NodeId node_{};
  Rank rank_;
};

DotSet missing_since(const Missing& missing, Instant latest) {
  DotSet dots;
  for (const Missing::Batch& batch : missing.batches)
    if (batch.since <= latest) dots.add(batch.dots);
  return dots;
}

class SourceChoice {
 public:
  SourceChoice(const ArcLedger& ledger, std::span<const NodeId> region, NodeId self,
               const FetchTimes& times, const std::function<bool(NodeId)>& reachable)
      : ledger_(ledger), region_(region), self_(self), times_(times), reachable_(reachable) {}

  [[nodiscard]] FetchSource choose() const {
    const NodeId local = local_source();
    if (local != NodeId{} && is_usable(local)) return {local, false};
    const NodeId remote = awaits_hints() ? NodeId{} : remote_source();
    if (remote == NodeId{}) return {local, false};
    // If both keep failing, they take turns.
    if (local != NodeId{} && ledger_.peers.at(local).failed < ledger_.peers.at(remote).failed)
      return {local, false};
    return {remote, true};
  }

 private:
  [[nodiscard]] bool is_local(NodeId node) const { return std::ranges::count(region_, node) > 0; }

  /// Whether this node can expect to get what a peer of its region has.
  [[nodiscard]] bool is_usable(NodeId node) const {
    const OwnerRecord& record = ledger_.peers.at(node);
    const Duration age = std::max(record.here.age(times_.now), record.closed.age(times_.now));
    return is_local(node) && reachable_(node) && (record.failed == Instant() || age < times_.stall);
  }

  /// A remote fetch would also bring the writes for which hints are on their way.
  [[nodiscard]] bool awaits_hints() const {
    return std::ranges::any_of(ledger_.peers, [this](const auto& peer) {
      return peer.second.here.age(times_.now) >= times_.grace && is_usable(peer.first);
    });
  }

  [[nodiscard]] NodeId local_source() const {
    // These were missed long ago, even if a local peer has only just received them.
    DotSet overdue;
    for (const auto& [node, record] : ledger_.peers)
      if (!is_local(node))
        overdue.add(missing_since(record.here, times_.now - times_.local_grace - times_.grace));
    BestSource best;
    for (const auto& [node, record] : ledger_.peers) {
      if (!is_local(node)) continue;
      const bool due = !record.here.empty() && (record.urgent || record.seen.intersects(overdue) ||
                                                record.here.age(times_.now) >= times_.local_grace);
      if ((due || record.closed.age(times_.now) >= times_.local_closing) && reachable_(node))
        best.offer(node, record, record.here.count);
    }
    return best.node();
  }

  /// How long this node leaves the fetching to earlier replicas. Nothing while one is at it.
  [[nodiscard]] std::optional<Duration> deference() const {
    Duration wait{};
    Instant fetching{};
    for (const NodeId node : region_) {
      if (node == self_) break;
      if (!reachable_(node)) continue;
      wait += times_.stall;
      if (const auto known = ledger_.peers.find(node); known != ledger_.peers.end())
        fetching = std::max(fetching, known->second.fetching);
    }
    if (fetching != Instant() && times_.now - fetching < wait) return std::nullopt;
    return wait;
  }

  [[nodiscard]] NodeId remote_source() const {
    const std::optional<Duration> wait = deference();
    if (!wait) return {};
    BestSource best;
    for (const auto& [node, record] : ledger_.peers) {
      if (is_local(node) || (record.here.empty() && record.closed.empty())) continue;
      const bool urgent = record.urgent && *wait == Duration();
      DotSet wanted = missing_since(record.here,
                                    urgent ? times_.now : times_.now - times_.remote_grace - *wait);
      wanted.add(missing_since(record.closed, times_.now - ArcLedger::closing_time - *wait));
      for (const auto& [peer, theirs] : ledger_.peers)
        if (!wanted.empty() && is_usable(peer)) wanted.subtract(theirs.seen);
      if (!wanted.empty() && reachable_(node)) best.offer(node, record, wanted.dot_count());
    }
    return best.node();
  }

  const ArcLedger& ledger_;
  std::span<const NodeId> region_;
  NodeId self_;
  const FetchTimes& times_;
  const std::function<bool(NodeId)>& reachable_;
};

}  // namespace

FetchSource choose_source(const ArcLedger& ledger, std::span<const NodeId> region, NodeId self,
                          const FetchTimes& times, const std::function<bool(NodeId)>& reachable) {
  return SourceChoice(ledger, region, self, times, reachable).choose();
}

}  // namespace ouro::kv
