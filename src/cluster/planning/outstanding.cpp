// Estimates the rest of a running topology change from the progress that its receivers report.
#include "cluster/planning/likely_copies.hpp"
#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/arc_lists.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>

namespace ouro::cluster {
namespace {

/// A shorter window says less about the rate than the throttle's settings do.
constexpr Duration rate_window_min = std::chrono::seconds(5);
/// A receiver that shows no progress in this time is no longer expected to keep to the plan.
constexpr Duration plan_trusted_for = std::chrono::seconds(20);
/// Keeps the conversion to an integer defined.
constexpr double estimate_seconds_max = 1e9;

double fraction_of(const ArcFractions& fractions, ring::Arc arc) {
  const auto at = fractions.find(arc);
  return at != fractions.end() ? at->second : 0;
}

class RestEstimator {
 public:
  RestEstimator(const State& state, const PlanKnowledge& knowledge)
      : state_(state), knowledge_(knowledge), lists_(state) {}

  Outstanding run() {
    left_.measured = !knowledge_.sizes.empty();
    for (ring::Arc arc = 0; arc < state_.arc_count(); ++arc) add(arc);
    for (auto& [node, receiver] : left_.receivers) {
      left_.bytes += receiver.bytes;
      receiver.stalled = knowledge_.silent.contains(node) || is(node, ReceiverStatus::stalled);
      left_.stalled |= receiver.stalled;
    }
    const auto waits = [&](const auto& each) { return is(each.first, ReceiverStatus::waiting); };
    if (left_.arcs == 0)
      left_.seconds = 0;
    else if (left_.stalled || std::ranges::all_of(left_.receivers, waits))
      left_.stalled = true;
    else
      left_.seconds = seconds();
    return std::move(left_);
  }

 private:
  /// One receiver's work.
  struct Work {
    double left = 0;
    double gained = 0;  // within its window
  };

  const ReceiverProgress* report_of(NodeId node) const {
    const auto at = knowledge_.progress.find(node);
    const bool current = at != knowledge_.progress.end() && at->second.change == state_.change->id;
    return current ? &at->second : nullptr;
  }

  bool is(NodeId node, ReceiverStatus status) const {
    const ReceiverProgress* const report = report_of(node);
    return report != nullptr && report->status == status;
  }

  void add(ring::Arc arc) {
    const ArcMove& move = state_.change->arcs[arc];
    const bool copying = move.phase == ArcPhase::before || move.phase == ArcPhase::write_both;
    if (!copying && move.covered.empty()) return;
    const std::vector<NodeId> missing =
        copying ? uncovered(state_, lists_, arc) : std::vector<NodeId>();
    bool awaited = false;
    // Witnesses have the data already.
    for (const NodeId node : lists_.receivers(arc)) {
      const bool covered = move.covered.contains(node);
      if (covered || std::ranges::binary_search(missing, node)) {
        add_receiver(arc, node, covered);
        awaited |= !covered;
      }
    }
    if (awaited) ++left_.arcs;
  }

  void add_receiver(ring::Arc arc, NodeId node, bool covered) {
    double received = covered ? 1 : 0, gained = received;
    if (const ReceiverProgress* const report = report_of(node)) {
      received = std::max(received, fraction_of(report->received, arc));
      gained = fraction_of(report->gained, arc);
    }
    if (!covered) ++left_.receivers[node].arcs;
    // Arcs without data progress too.
    work_[node].left += 1 - received;
    work_[node].gained += gained;
    // The mover fetches families in this order, and each is an equal share of the arc's fraction.
    std::vector<unsigned> families;
    for (const unsigned family : lists_.families())
      if (lists_.fetches(node, arc, family)) families.push_back(family);
    for (std::size_t i = 0; i < families.size(); ++i) {
      const auto part = [&](double fraction) {
        return std::clamp(fraction * static_cast<double>(families.size()) - static_cast<double>(i),
                          0.0, 1.0);
      };
      add_replica(arc, families[i], node,
                  {1 - part(received), part(received) - part(received - gained)});
    }
  }

  /// `share` is in fractions of the replica.
  void add_replica(ring::Arc arc, unsigned family, NodeId node, Work share) {
    const ListPair pair = lists_.lists(arc, family);
    auto copies = likely_copies(state_, state_.change->target, pair, knowledge_.silent);
    const auto copy = std::ranges::find(copies, node, &ReplicaCopy::to);
    if (copy == copies.end()) return;
    const ReplicaSize size = replica_size(knowledge_, family, arc);
    const auto cost = static_cast<double>(size.bytes + size.keys * knowledge_.key_cost);
    work_[node].left += cost * share.left;
    work_[node].gained += cost * share.gained;
    left_.total_bytes += size.bytes;
    if (share.left == 0) return;
    const auto rest = [&](std::uint64_t whole) {
      return static_cast<std::uint64_t>(std::ceil(static_cast<double>(whole) * share.left));
    };
    left_.receivers.at(node).bytes += rest(size.bytes);
    left_.measured &= is_measured(state_, pair, knowledge_);
    if (!has_regions(state_)) copy->from = pair.old_list.front();  // which is asked first
    add_transfer(costs_, arc, *copy, {rest(size.bytes), rest(size.keys)});
  }

  /// Nothing if the node should have reported and did not.
  std::optional<Duration> window_of(NodeId node) const {
    if (!knowledge_.progress.contains(node)) return std::nullopt;
    const ReceiverProgress* const report = report_of(node);
    return report != nullptr ? report->window : Duration();
  }

  /// The time of the slowest receiver.
  std::optional<std::uint64_t> seconds() const {
    if (!left_.measured && !knowledge_.unmeasured.empty()) return std::nullopt;
    double longest = 0, unrated = 0;
    std::optional<double> slowest;
    for (const auto& [node, receiver] : left_.receivers) {
      const Work& work = work_.at(node);
      const std::optional<Duration> window = window_of(node);
      if (!window || (work.gained == 0 && *window >= plan_trusted_for)) return std::nullopt;
      if (work.gained == 0 || *window < rate_window_min) {
        unrated = std::max(unrated, work.left);
        continue;
      }
      double rate = work.gained / std::chrono::duration<double>(*window).count();
      // A lowered limit counts before the window shows it.
      if (const auto set = knowledge_.rates.find(node); set != knowledge_.rates.end())
        rate = std::min(rate, static_cast<double>(set->second.limit));
      longest = std::max(longest, work.left / rate);
      // The rate of a node that only compares arcs says nothing about copying.
      if (receiver.bytes > 0) slowest = std::min(rate, slowest.value_or(rate));
    }
    if (slowest) longest = std::max(longest, unrated / *slowest);
    const auto measured = static_cast<std::uint64_t>(std::min(longest, estimate_seconds_max)) + 1;
    if (unrated == 0 || slowest) return measured;
    const std::optional<std::uint64_t> planned = transfer_seconds(costs_, knowledge_);
    return planned ? std::max(measured, *planned) : planned;
  }

  const State& state_;
  const PlanKnowledge& knowledge_;
  ArcLists lists_;
  Outstanding left_;
  TransferCosts costs_;
  std::map<NodeId, Work> work_;  // in bytes as the throttle counts them
};

}  // namespace

Outstanding outstanding(const State& state, const PlanKnowledge& knowledge) {
  return state.change ? RestEstimator(state, knowledge).run() : Outstanding();
}

}  // namespace ouro::cluster
