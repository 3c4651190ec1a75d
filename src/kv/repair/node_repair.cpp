#include "kv/repair/node_repair.hpp"

#include "runtime/reply.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

Task<RepairStatus> status_of(NodeRepair::Part part, bool all_arcs) {
  RepairStatus status = part.repair->status(all_arcs);
  status.scrub = part.scrub->scrubbed();
  status.canary = part.scrub->canary();
  co_return status;
}

Task<void> pause_one(AntiEntropy& repair, bool paused) {
  repair.pause(paused);
  co_return;
}

Task<void> hurry_one(AntiEntropy& repair, std::optional<ring::Arc> arc) {
  repair.hurry(arc);
  co_return;
}

void add(std::vector<HeldBack>& all, const std::vector<HeldBack>& some) {
  for (const HeldBack& held : some) {
    const auto known = std::ranges::find(all, held.node, &HeldBack::node);
    if (known == all.end()) {
      all.push_back(held);
    } else {
      known->writes += held.writes;
      known->oldest = std::max(known->oldest, held.oldest);
    }
  }
}

void add(ScrubReport& all, ScrubReport some) {
  all.rounds = all.last ? std::min(all.rounds, some.rounds) : some.rounds;
  all.arcs += some.arcs;
  all.last = std::max(all.last, some.last);
  all.postponed += some.postponed;
  all.differences += some.differences;
  std::ranges::move(some.findings, std::back_inserter(all.findings));
}

void add(CanaryReport& all, CanaryReport some) {
  all.planted = std::max(all.planted, some.planted);
  all.passed = std::max(all.passed, some.passed);
  all.postponed += some.postponed;
  if (all.problem.empty()) all.problem = std::move(some.problem);
}

void add(RepairStatus& all, RepairStatus some) {
  all.paused = all.paused || some.paused;
  all.rounds += some.rounds;
  all.keys_repaired += some.keys_repaired;
  all.arcs_streamed += some.arcs_streamed;
  all.differing_arcs += some.differing_arcs;
  all.arcs_to_hand_over += some.arcs_to_hand_over;
  all.unsettled_arcs += some.unsettled_arcs;
  all.oldest_missing = std::max(all.oldest_missing, some.oldest_missing);
  all.clock_bytes += some.clock_bytes;
  all.log_rows += some.log_rows;
  all.log_bytes += some.log_bytes;
  for (const auto& [bucket, part] : some.history) {
    RetainedHistory& history = all.history[bucket];
    history.bytes += part.bytes;
    history.age = std::max(history.age, part.age);
    history.cut_short = history.cut_short || part.cut_short;
    history.sheddable = history.sheddable || part.sheddable;
  }
  add(all.held_back, some.held_back);
  add(all.scrub, std::move(some.scrub));
  add(all.canary, std::move(some.canary));
  std::ranges::move(some.arcs, std::back_inserter(all.arcs));
}

}  // namespace

Task<RepairStatus> NodeRepair::status(bool all_arcs) {
  RepairStatus all;
  for (const Part& part : parts_) {
    auto asking = on_executor(part.loop->executor(), status_of(part, all_arcs));
    RepairStatus some = co_await std::move(asking);
    add(all, std::move(some));
  }
  all.swept_keys = swept_keys_();
  std::ranges::sort(all.arcs, {}, &ArcDifference::arc);
  co_return all;
}

RegionLags NodeRepair::region_lags() const {
  RegionLags all;
  for (const Part& part : parts_)
    for (const auto& [region, lag] : part.repair->region_lags())
      all[region] = std::max(all[region], lag);
  return all;
}

ArcFindings NodeRepair::findings(Instant now) const {
  constexpr Duration age_max = std::chrono::seconds(5);
  ArcFindings all;
  std::set<std::uint32_t> arc_counts;
  for (const Part& part : parts_) {
    const std::shared_ptr<const ArcFindings> some = part.repair->findings();
    arc_counts.insert(some && now - some->at <= age_max ? some->arc_count : 0);
    if (!some) continue;
    for (const auto& [replica, state] : some->states)
      note_state(all.states, replica.first, replica.second, state);
  }
  if (arc_counts.size() == 1) all.arc_count = *arc_counts.begin();
  return all;
}

Task<Status> NodeRepair::pause(bool paused) {
  for (const Part& part : parts_) {
    auto telling = on_executor(part.loop->executor(), pause_one(*part.repair, paused));
    co_await std::move(telling);
  }
  co_return Status();
}

Task<void> NodeRepair::run(std::optional<ring::Arc> arc) {
  for (const Part& part : parts_) {
    auto telling = on_executor(part.loop->executor(), hurry_one(*part.repair, arc));
    co_await std::move(telling);
  }
}

}  // namespace ouro::kv
